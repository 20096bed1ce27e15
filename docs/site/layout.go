package site

import (
	_ "embed"
	"fmt"
	"html"
	"os"
	"strings"
)

//go:embed layout.html
var layout string

// inLayout returns the whole HTML document of a page.
func (p *page) inLayout(navigation []group, version string) string {
	root, pages, outline := rootOf(p.URL), "", ""
	for _, g := range navigation {
		pages += p.list(g, root)
	}
	if len(p.Headings) > 0 {
		outline = `<nav class="outline" aria-label="On this page">` + "\n" +
			p.list(group{"On this page", p.Headings}, "") + "</nav>\n"
	}
	parts := map[string]string{
		"title": html.EscapeString(p.Title), "version": html.EscapeString(version), "root": root,
		"navigation": pages, "body": p.Body, "outline": outline,
	}
	return os.Expand(layout, func(name string) string { return parts[name] })
}

// list returns the HTML of a group, whose URLs are relative to base.
func (p *page) list(g group, base string) string {
	var list strings.Builder
	fmt.Fprintf(&list, "<p>%s</p>\n<ul>\n", html.EscapeString(g.Title))
	for _, l := range g.Links {
		current := ""
		if l.URL == p.URL {
			current = ` aria-current="page"`
		}
		fmt.Fprintf(&list, "<li><a href=\"%s\"%s>%s</a></li>\n",
			html.EscapeString(base+l.URL), current, html.EscapeString(l.Title))
	}
	return list.String() + "</ul>\n"
}
