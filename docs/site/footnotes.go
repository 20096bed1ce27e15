package site

import (
	"fmt"
	"html"
	"slices"
	"strconv"
	"strings"

	"github.com/yuin/goldmark/ast"
)

// footnoteAnchor has a dot, which no heading's anchor has.
const footnoteAnchor = "source."

// toFootnote replaces a link to a file that the site does not have by its words, and the number of a footnote.
func (p *page) toFootnote(l *ast.Link) {
	file := string(l.Destination)
	if !slices.Contains(p.absent, file) {
		p.absent = append(p.absent, file)
	}
	number := strconv.Itoa(slices.Index(p.absent, file) + 1)
	for parent := l.Parent(); l.HasChildren(); {
		parent.InsertBefore(parent, l, l.FirstChild())
	}
	l.Destination, l.Title = []byte("#"+footnoteAnchor+number), []byte("In the repository: "+file)
	l.SetAttributeString("class", "footnote")
	l.AppendChild(l, ast.NewString([]byte("["+number+"]")))
}

// footnotes returns the HTML that ends a page, "" if it has none.
func (p *page) footnotes() string {
	if len(p.absent) == 0 {
		return ""
	}
	var list strings.Builder
	for i, file := range p.absent {
		fmt.Fprintf(&list, "<li id=\"%s%d\"><code>%s</code></li>\n", footnoteAnchor, i+1, html.EscapeString(file))
	}
	return "<div class=\"footnotes\">\n<p>These files are in Conclave's repository:</p>\n<ol>\n" + list.String() +
		"</ol>\n</div>\n"
}
