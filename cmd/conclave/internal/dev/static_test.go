package dev

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestStatic_ServesAndListsNothingHidden(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"app.js": "public", ".env": "secret", ".data/dev.secret": "secret", "node_modules/.pnpm/lib/lib.js": "public",
	} {
		path := filepath.Join(dir, name)
		err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600))
		if err != nil {
			t.Fatal(err)
		}
	}
	for link, target := range map[string]string{
		"main.js": "app.js", "settings": ".env", "state": ".data", "parent": "..", "node_modules/lib": ".pnpm/lib",
	} {
		if err := os.Symlink(target, filepath.Join(dir, link)); err != nil {
			t.Fatal(err)
		}
	}
	get := func(path string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		http.FileServerFS(publicFiles(dir)).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), "GET", path, nil))
		return w
	}
	for path, want := range map[string]int{
		"/app.js": 200, "/main.js": 200, "/node_modules/lib/lib.js": 200,
		"/.env": 404, "/settings": 404, "/state/": 404, "/state/dev.secret": 404, "/parent/": 404,
	} {
		if got := get(path).Code; got != want {
			t.Errorf("%s: got %d, want %d", path, got, want)
		}
	}
	if list := get("/").Body.String(); strings.Count(list, "<a ") != 3 || !strings.Contains(list, "main.js") {
		t.Errorf("want only app.js, main.js and node_modules in the list:\n%s", list)
	}

	alias := filepath.Join(t.TempDir(), "alias")
	if err := os.Symlink(dir, alias); err != nil {
		t.Fatal(err)
	}
	if checkStatic(alias, filepath.Join(dir, "data")) == nil || checkStatic(dir, filepath.Join(alias, "data")) == nil {
		t.Error("a data directory that is served through a link is accepted")
	}
}

func TestStatic_SkipsANodeThatDoesNotListenYet(t *testing.T) {
	serving, starting := httptest.NewServer(nil), httptest.NewServer(nil)
	defer serving.Close()
	starting.Close()
	d := &devDemo{nodes: []*devNode{{http: starting.Listener.Addr().String()}, {http: serving.Listener.Addr().String()}}}
	for _, n := range d.nodes {
		n.pid.Store(1)
	}
	for range 30 {
		if got, want := d.runningNode(), d.nodes[1].http; got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
}
