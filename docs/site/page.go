package site

import (
	"bytes"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
)

// markdown leaves out raw HTML. Alignments are attributes, because the pages' policy forbids inline styles.
var markdown = goldmark.New(goldmark.WithExtensions(
	extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute)), extension.Strikethrough,
))

// page is one Markdown file.
type page struct {
	URL, Title string
	Body       string // HTML
	Headings   []link // those of the second level

	source   string
	sections []section
	absent   []string // the files that it links to, and that the site does not have
	groups   []group  // only the pages contents and guides have them
}

type link struct{ Title, URL string }

// group is a heading with the first link of each list item below it.
type group struct {
	Title string
	Links []link
}

// accessible makes what scrolls sideways reachable by keyboard, and turns empty header cells into plain ones.
var accessible = strings.NewReplacer(
	"<pre>", `<pre tabindex="0">`, "<table>", `<div class="table" tabindex="0"><table>`, "</table>", "</table></div>",
	"<th></th>", "<td></td>",
)

func parse(manual fs.FS, source string, markup []byte) (*page, error) {
	p := &page{URL: urlOf(source), source: source}
	document := markdown.Parser().Parse(text.NewReader(markup))
	p.outline(document, markup)
	p.resolveLinks(manual, document)
	var html bytes.Buffer
	if err := markdown.Renderer().Render(&html, markup, document); err != nil {
		return nil, fmt.Errorf("%s: %w", source, err)
	}
	p.Body = accessible.Replace(html.String()) + p.footnotes() // goldmark has escaped the text
	return p, nil
}

var notInAnchor = regexp.MustCompile(`[^\pL\pN _-]`)

// outline gives the headings the anchors that GitHub gives them, and divides the page into sections.
func (p *page) outline(document ast.Node, markup []byte) {
	used := map[string]int{}
	for block := document.FirstChild(); block != nil; block = block.NextSibling() {
		heading, ok := block.(*ast.Heading)
		if !ok {
			if n := len(p.sections); n > 0 {
				p.sections[n-1].add(block, markup, used)
			}
			p.addToGroup(block, markup)
			continue
		}
		words := plainText(block, markup)
		anchor := strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(words), ""), " ", "-")
		if used[anchor]++; used[anchor] > 1 {
			anchor = fmt.Sprint(anchor, "-", used[anchor]-1)
		}
		heading.SetAttributeString("id", anchor)
		switch {
		case p.Title == "":
			p.Title = words
		case heading.Level == 2:
			p.Headings = append(p.Headings, link{words, "#" + anchor})
			p.groups = append(p.groups, group{Title: words})
		}
		p.sections = append(p.sections, section{URL: p.URL + "#" + anchor, Page: p.Title, Heading: words})
	}
}

func (p *page) addToGroup(block ast.Node, markup []byte) {
	if (p.source != contents && p.source != guides) || block.Kind() != ast.KindList || len(p.groups) == 0 {
		return
	}
	g := &p.groups[len(p.groups)-1]
	for item := block.FirstChild(); item != nil; item = item.NextSibling() {
		if first, ok := item.FirstChild().FirstChild().(*ast.Link); ok {
			target := path.Join(path.Dir(p.source), string(first.Destination))
			g.Links = append(g.Links, link{plainText(first, markup), urlOf(target)})
		}
	}
}

// resolveLinks points relative links at the site. A link to a file of the source tree that the site does not have
// becomes plain text with a footnote.
func (p *page) resolveLinks(manual fs.FS, document ast.Node) {
	resolve := func(destination *[]byte) (found bool) {
		target, anchor, _ := strings.Cut(string(*destination), "#")
		if target == "" || strings.Contains(target, ":") {
			return true
		}
		target = path.Join(path.Dir(p.source), target)
		if info, err := fs.Stat(manual, target); err == nil && info.IsDir() {
			target = path.Join(target, "README.md")
		}
		_, err := fs.Stat(manual, target)
		if err == nil {
			target = rootOf(p.URL) + urlOf(target)
		}
		*destination = []byte(strings.TrimSuffix(target+"#"+anchor, "#"))
		return err == nil
	}
	var missing []*ast.Link
	_ = ast.Walk(document, func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		if l, ok := n.(*ast.Link); ok && entering && !resolve(&l.Destination) {
			missing = append(missing, l)
		} else if image, ok := n.(*ast.Image); ok && entering {
			resolve(&image.Destination)
		}
		return ast.WalkContinue, nil
	})
	for _, l := range missing {
		p.toFootnote(l)
	}
}

// plainText returns the words of a node, without markup.
func plainText(node ast.Node, markup []byte) string {
	var words strings.Builder
	_ = ast.Walk(node, func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		switch t, isText := n.(*ast.Text); {
		case !entering && n.Type() == ast.TypeBlock:
			words.WriteByte(' ')
		case !entering:
		case isText:
			if words.Write(t.Value(markup)); t.SoftLineBreak() {
				words.WriteByte(' ')
			}
		case n.Kind() == ast.KindFencedCodeBlock:
			words.Write(n.Lines().Value(markup))
		}
		return ast.WalkContinue, nil
	})
	return strings.Join(strings.Fields(words.String()), " ")
}
