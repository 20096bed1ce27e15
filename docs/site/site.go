// Package site serves the manual as a website: the Markdown files of the source tree, with navigation and search.
//
// It guarantees that every URL in it is relative, so that it works below any prefix, and that no page asks another
// origin. The site is rendered when it is first requested. A node and `conclave docs` mount it. It owns no goroutine.
//
// The script and the style sheet in page are built from console/manual by `npm run build` in console.
package site

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"
)

//go:embed page
var assets embed.FS

const contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// types are not taken from the system, whose table may be wrong. Other files are samples, which are shown as text.
var types = map[string]string{
	".html": "text/html; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".css": "text/css; charset=utf-8",
	".svg": "image/svg+xml", ".png": "image/png", ".json": "application/json",
}

// file is one response.
type file struct {
	plain  []byte
	packed func() []byte
	tag    string
}

func newFile(plain []byte) *file {
	return &file{plain: plain, tag: fmt.Sprintf(`W/"%.16x"`, sha256.Sum256(plain)), packed: sync.OnceValue(func() []byte {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, _ = w.Write(plain) // a buffer never fails
		_ = w.Close()
		return packed.Bytes()
	})}
}

// Handler returns the site of a manual. The paths of its requests are relative to the site's root: mount it with
// [http.StripPrefix]. version is shown on every page.
func Handler(manual fs.FS, version string) http.Handler {
	site := sync.OnceValues(func() (map[string]*file, error) { return render(manual, version) })
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		files, err := site()
		if err != nil {
			http.Error(w, "the manual cannot be rendered: "+err.Error(), http.StatusInternalServerError)
			return
		}
		serve(w, r, files)
	})
}

func serve(w http.ResponseWriter, r *http.Request, files map[string]*file) {
	name := strings.TrimPrefix(r.URL.Path, "/")
	if name == "" || strings.HasSuffix(name, "/") {
		name += "index.html"
	}
	h := w.Header()
	h.Set("Content-Security-Policy", contentPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	f := files[name]
	if f == nil {
		redirectOrRefuse(w, name, files)
		return
	}
	body := f.plain
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") && path.Ext(name) != ".png" {
		h.Set("Content-Encoding", "gzip")
		body = f.packed()
	}
	if h.Set("Content-Type", types[path.Ext(name)]); types[path.Ext(name)] == "" {
		h.Set("Content-Type", "text/plain; charset=utf-8")
	}
	h.Set("Cache-Control", "no-cache") // browsers ask each time, so that the pages change with the node
	h.Set("ETag", f.tag)
	h.Add("Vary", "Accept-Encoding")
	r.Header.Del("Range") // no page needs it, and a request for thousands of ranges takes a hundred times as long
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(body))
}

// redirectOrRefuse leads from the name of a Markdown file, which messages and alerts print, to its page.
func redirectOrRefuse(w http.ResponseWriter, name string, files map[string]*file) {
	root := strings.Repeat("../", strings.Count(name, "/")) + "./"
	if page := urlOf("docs/" + strings.TrimSuffix(name, ".md") + ".md"); files[page] != nil {
		w.Header().Set("Location", root+page)
		w.WriteHeader(http.StatusFound)
		return
	}
	w.Header().Set("Content-Type", types[".html"])
	w.WriteHeader(http.StatusNotFound)
	_, _ = fmt.Fprintf(w, `<!doctype html><html lang="en"><title>Not found</title>`+
		`<p>The manual has no such page. <a href="%s">Go to its contents.</a></html>`, root)
}
