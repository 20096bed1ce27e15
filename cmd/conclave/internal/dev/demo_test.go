package dev

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// TestDevDemo_OnlyItsOwnPageKills also shows that the page is in the binary. What it does is tested in a browser, in
// sdk/demo.
func TestDevDemo_OnlyItsOwnPageKills(t *testing.T) {
	d := &devDemo{addr: "127.0.0.1:7403", nodes: []*devNode{{id: "n1", http: "127.0.0.1:7400"}}}
	for _, test := range []struct {
		name, method, path, host, origin, body string
		status                                 int
		answer                                 string
	}{
		{"the page", "GET", "/demo/", d.addr, "", "", http.StatusOK, "<title>Conclave</title>"},
		{"the nodes", "GET", "/demo/nodes", "localhost:7403", "", "", http.StatusOK, `[{"id":"n1","url":"http://127.0.0.1:7400","up":false,"leads":false}]`},
		{"its own page", "POST", "/demo/kill", d.addr, "http://" + d.addr, "n1", http.StatusConflict, "not running"},
		{"an unknown node", "POST", "/demo/kill", d.addr, "", "n7", http.StatusNotFound, "no such node"},
		{"another page", "POST", "/demo/kill", d.addr, "http://evil.example", "n1", http.StatusForbidden, ""},
		{"another name for this address", "POST", "/demo/kill", "evil.example:7403", "http://evil.example:7403", "n1", http.StatusForbidden, "only for this machine"},
	} {
		t.Run(test.name, func(t *testing.T) {
			r := httptest.NewRequest(test.method, test.path, strings.NewReader(test.body))
			r.Host = test.host
			if test.origin != "" {
				r.Header.Set("Origin", test.origin)
			}
			w := httptest.NewRecorder()
			d.handler().ServeHTTP(w, r)
			if w.Code != test.status || !strings.Contains(w.Body.String(), test.answer) {
				t.Errorf("status %d, want %d; body %q, want %q in it", w.Code, test.status, w.Body, test.answer)
			}
		})
	}
}
