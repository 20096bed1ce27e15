package site

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/yuin/goldmark/ast"
	extast "github.com/yuin/goldmark/extension/ast"
)

// section is what the search finds: the text from one heading to the next.
type section struct {
	URL         string       `json:"url"`
	Page        string       `json:"page"`
	Heading     string       `json:"heading"`
	Passages    []string     `json:"passages,omitempty"` // its paragraphs, list items and table rows
	Topics      []string     `json:"topics,omitempty"`   // the bold words with which its paragraphs begin
	Code        string       `json:"code,omitempty"`
	Definitions []definition `json:"definitions,omitempty"`
	Terms       []definition `json:"terms,omitempty"` // the rows of a glossary
}

// definition is a table row whose first cell begins with code, such as an error code or a flag, or is a term.
type definition struct {
	Names   []string `json:"names"`
	Anchor  string   `json:"anchor"`
	Passage int      `json:"passage"` // the row's index in Passages
}

// add appends a block of the page. used counts the anchors of the page's rows.
func (s *section) add(block ast.Node, markup []byte, used map[string]int) {
	switch block.Kind() {
	case ast.KindFencedCodeBlock:
		s.Code += plainText(block, markup) + " "
	case ast.KindList, extast.KindTable:
		for item := block.FirstChild(); item != nil; item = item.NextSibling() {
			s.add(item, markup, used)
		}
	case extast.KindTableHeader:
	case extast.KindTableRow:
		if plainText(block.Parent().FirstChild().FirstChild(), markup) == "term" {
			s.Terms = append(s.Terms, s.definition(block, termsIn(block.FirstChild(), markup), used))
		} else {
			s.define(block, markup, used)
		}
		s.Passages = append(s.Passages, rowText(block, markup))
	default:
		if bold, ok := block.FirstChild().(*ast.Emphasis); ok && bold.Level == 2 {
			s.Topics = append(s.Topics, plainText(bold, markup))
		}
		s.Passages = append(s.Passages, plainText(block, markup))
	}
}

// rowText writes a table row as a sentence, so that its cells do not run together in a search result.
func rowText(row ast.Node, markup []byte) string {
	var cells []string
	for cell := row.FirstChild(); cell != nil; cell = cell.NextSibling() {
		if words := plainText(cell, markup); words != "" {
			cells = append(cells, words)
		}
	}
	return strings.TrimSuffix(strings.Join(cells, " – "), ".") + "."
}

var notInRowAnchor = regexp.MustCompile(`[^\w]+`)

func (s *section) define(row ast.Node, markup []byte, used map[string]int) {
	first := row.FirstChild().FirstChild()
	if first == nil || first.Kind() != ast.KindCodeSpan {
		return
	}
	var names []string
	for n := first; n != nil; n = n.NextSibling() {
		if n.Kind() == ast.KindCodeSpan {
			names = append(names, plainText(n, markup))
		}
	}
	s.Definitions = append(s.Definitions, s.definition(row, names, used))
}

var betweenTerms = regexp.MustCompile(`, | \(`)

// termsIn returns the terms of a cell such as "watcher, event" or "revision (`rev`)".
func termsIn(cell ast.Node, markup []byte) []string {
	return betweenTerms.Split(strings.TrimSuffix(plainText(cell, markup), ")"), -1)
}

// definition gives the row that becomes the next passage an anchor.
func (s *section) definition(row ast.Node, names []string, used map[string]int) definition {
	// No heading's anchor has a dot.
	anchor := "row." + strings.Trim(notInRowAnchor.ReplaceAllString(names[0], "-"), "-")
	if used[anchor]++; used[anchor] > 1 {
		anchor = fmt.Sprint(anchor, ".", used[anchor])
	}
	row.SetAttributeString("id", anchor)
	return definition{names, anchor, len(s.Passages)}
}
