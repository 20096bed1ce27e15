package site

import (
	"context"
	"html"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"conclave"
)

func get(h http.Handler, target string, headers ...string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequestWithContext(context.Background(), http.MethodGet, target, nil), httptest.NewRecorder()
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	h.ServeHTTP(w, r)
	return w
}

var reference = regexp.MustCompile(`<(\w+) [^<>]*?(?:href|src)="([^"]*)"`)

var elementID = regexp.MustCompile(` id="[^"]*"`)

// It follows every link from the contents on, below the prefix of a proxy.
func TestSite_EveryLinkResolvesAndEveryPageIsInTheNavigation(t *testing.T) {
	const prefix = "/proxy/docs/"
	h := http.StripPrefix(prefix, Handler(conclave.Manual(), "1.2.3"))
	bodies, queue := map[string]string{}, []string{prefix}
	body := func(p string) string {
		if _, ok := bodies[p]; !ok {
			w := get(h, p)
			if bodies[p] = w.Body.String(); w.Code != http.StatusOK {
				t.Errorf("%s: %d", p, w.Code)
			} else if path.Ext(p) == ".html" {
				queue = append(queue, p)
			}
		}
		return bodies[p]
	}
	for ; len(queue) > 0; queue = queue[1:] {
		for _, m := range reference.FindAllStringSubmatch(body(queue[0]), -1) {
			target, err := (&url.URL{Path: queue[0]}).Parse(html.UnescapeString(m[2]))
			switch {
			case err != nil || target.Scheme != "" && m[1] != "a":
				t.Errorf("%s loads %s: %v", queue[0], m[2], err)
			case target.Scheme != "":
			case !strings.Contains(body(target.Path), ` id="`+target.Fragment+`"`) && target.Fragment != "":
				t.Errorf("%s links to %s, which has no such heading", queue[0], m[2])
			}
		}
	}
	for p, text := range bodies {
		seen := map[string]bool{}
		for _, id := range elementID.FindAllString(text, -1) {
			if seen[id] && path.Ext(p) == ".html" {
				t.Errorf("%s has two elements with%s", p, id)
			}
			seen[id] = true
		}
	}
	navigation, _, _ := strings.Cut(body(prefix), "<main")
	_ = fs.WalkDir(conclave.Manual(), ".", func(source string, _ fs.DirEntry, _ error) error {
		if path.Ext(source) == ".md" && !strings.Contains(navigation, `href="`+urlOf(source)+`"`) {
			t.Errorf("%s is not listed in %s", source, contents)
		}
		return nil
	})
}

func TestSite_ServesWhatMessagesPrint(t *testing.T) {
	h := http.StripPrefix("/docs/", Handler(conclave.Manual(), "1.2.3"))
	for target, want := range map[string]string{
		"/docs/lost-majority.md": "./lost-majority.html", "/docs/guides/access": ".././guides/access.html",
	} {
		if w := get(h, target); w.Code != http.StatusFound || w.Header().Get("Location") != want {
			t.Errorf("%s: %d to %s", target, w.Code, w.Header().Get("Location"))
		}
	}
	if w := get(h, "/docs/%3Cscript%3E/../../go.mod"); w.Code != http.StatusNotFound || strings.Contains(w.Body.String(), "script") {
		t.Errorf("an unknown page: %d %s", w.Code, w.Body)
	}
	first := get(h, "/docs/api.html", "Accept-Encoding", "gzip, br")
	again := get(h, "/docs/api.html", "If-None-Match", first.Header().Get("ETag"))
	if first.Header().Get("Content-Encoding") != "gzip" || again.Code != http.StatusNotModified {
		t.Errorf("the first response has %v, the second the status %d", first.Header(), again.Code)
	}
}

func TestSite_RendersLinksAndAnchorsAsTheFilesMeanThem(t *testing.T) {
	h := Handler(fstest.MapFS{
		contents:               {Data: []byte("# Manual\n\n## Start\n\n* [A guide](guides/a.md): about [b](b.md)\n")},
		"docs/guides/a.md":     {Data: []byte("# A\n\n## `put` · `get`\n\n## A\n\n[`x.go`](../../fsm/x.go) [c](../../sdk/client#top) <b>\n")},
		"sdk/client/README.md": {Data: []byte("# Top\n")},
	}, "1")
	got := get(h, "/guides/a.html").Body.String()
	for _, want := range []string{
		`<h2 id="put--get">`, `<h2 id="a-1">`, `<a href="../source/sdk/client/index.html#top">`,
		`<p><code>x.go</code><a href="#source.1" title="In the repository: fsm/x.go" class="footnote">[1]</a> `,
		`<li id="source.1"><code>fsm/x.go</code></li>`,
		`<a href="../guides/a.html" aria-current="page">A guide</a></li>` + "\n</ul>",
	} {
		if !strings.Contains(got, want) || strings.Contains(got, "<b>") {
			t.Errorf("the page lacks %s, or has raw HTML:\n%s", want, got)
		}
	}
}

func TestSite_IndexesTopicsAndKeepsCellsApart(t *testing.T) {
	h := Handler(fstest.MapFS{
		contents: {Data: []byte("# M\n\n**Disk.** Buy one.\n\n*Not* a **topic**.\n\n| a | b | c |\n| - | - | - |\n| x | | y |\n")},
	}, "1")
	want := `"passages":["Disk. Buy one.","Not a topic.","x – y."],"topics":["Disk."]`
	if got := get(h, "/search.json").Body.String(); !strings.Contains(got, want) {
		t.Errorf("the index lacks %s:\n%s", want, got)
	}
}
