package site

import (
	"encoding/json"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// contents is the page whose lists of links are the navigation.
const contents = "docs/README.md"

// guides is the page that lists the guides. The navigation has its lists after the first one of contents.
const guides = "docs/guides/README.md"

// urlOf returns where the site has a file of the source tree.
func urlOf(source string) string {
	inDocs, ok := strings.CutPrefix(source, "docs/")
	if !ok {
		inDocs = "source/" + source
	}
	if dir, name := path.Split(inDocs); name == "README.md" {
		return dir + "index.html"
	}
	if name, ok := strings.CutSuffix(inDocs, ".md"); ok {
		return name + ".html"
	}
	return inDocs
}

// rootOf returns the relative URL of the site's root, as seen from a URL of the site.
func rootOf(url string) string { return strings.Repeat("../", strings.Count(url, "/")) }

// render returns all files of the site by their URLs.
func render(manual fs.FS, version string) (map[string]*file, error) {
	files := map[string]*file{}
	var pages []*page
	err := fs.WalkDir(manual, ".", func(source string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := fs.ReadFile(manual, source)
		if err == nil && path.Ext(source) == ".md" {
			var p *page
			p, err = parse(manual, source, text)
			pages = append(pages, p)
		} else {
			files[urlOf(source)] = newFile(text)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, name := range []string{"manual.js", "manual.css", "icon.svg"} {
		text, err := assets.ReadFile("page/" + name)
		if err != nil {
			return nil, err
		}
		files[name] = newFile(text)
	}
	return files, addPages(files, pages, version)
}

// addPages adds the pages in their layout, and the sections that the search indexes.
func addPages(files map[string]*file, pages []*page, version string) error {
	var navigation, guideGroups []group
	var sections []section
	for _, p := range pages {
		sections = append(sections, p.sections...)
		switch p.source {
		case contents:
			navigation = p.groups
		case guides:
			guideGroups = p.groups
		}
	}
	navigation = slices.Insert(navigation, min(1, len(navigation)), guideGroups...)
	for _, p := range pages {
		files[p.URL] = newFile([]byte(p.inLayout(navigation, version)))
	}
	index, err := json.Marshal(sections)
	files["search.json"] = newFile(index)
	return err
}
