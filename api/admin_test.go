package api

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gin-gonic/gin"

	"conclave/access/token"
	"conclave/internal/memnet"
)

// strict accepts no caller.
type strict struct{}

func (strict) Verify(context.Context, string) (*token.Identity, error) {
	return nil, &token.Error{Reason: token.Missing, Message: "a token is needed"}
}

// With a port for operators, their routes are there and nowhere else. Each needs a token, also on this machine.
func TestAdminHandler_HasTheOperatorsRoutesAlone(t *testing.T) {
	memnet.Bubble(t, testAdminHandler_HasTheOperatorsRoutesAlone)
}

func testAdminHandler_HasTheOperatorsRoutesAlone(t *testing.T) {
	s := newTestServer(t, Config{Admin: true, Auth: strict{}})
	h := s.startAdminHTTP()
	defer h.Close()
	own := serve(t, &http.Server{Handler: s.AdminHandler(), ConnContext: InProcessContext}, s.AdminListener)
	defer own.Close()
	ask := func(server *httptest.Server, method, path string, header http.Header) (status int) {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), method, server.URL+path, strings.NewReader("{}"))
		if err != nil {
			t.Fatal(err)
		}
		if r.Header = header.Clone(); header.Get("Host") != "" {
			r.Host = header.Get("Host")
		}
		res, err := server.Client().Do(r)
		if err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
		return res.StatusCode
	}
	operators := map[string]bool{}
	clients := map[string]bool{}
	for _, r := range s.AdminHandler().(*gin.Engine).Routes() {
		operators[r.Method+" "+r.Path] = true
	}
	for _, r := range s.routes().Routes() {
		clients[r.Method+" "+r.Path] = true
	}
	shared := 0
	for route := range operators {
		method, path, _ := strings.Cut(route, " ")
		path = strings.NewReplacer(":id", "n9", "webhooks/:name", "webhooks/n9", ":name", "heap", ":file", "icon.svg").Replace(path)
		if clients[route] {
			shared++
			continue
		}
		if got := ask(s.http, method, path, nil); got != http.StatusNotFound {
			t.Errorf("%s on the clients' port: %d", route, got)
		}
		if got := ask(h, method, path, nil); got != http.StatusUnauthorized && !strings.HasPrefix(path, "/console") {
			t.Errorf("%s without a token: %d", route, got)
		}
		if got := ask(own, method, path, nil); got == http.StatusNotFound && !strings.Contains(path, "n9") || got == http.StatusUnauthorized {
			t.Errorf("%s on the operators' port: %d", route, got)
		}
		// A web page of a foreign name, or one that was pointed to this machine, gets nowhere.
		for _, header := range []http.Header{{"Origin": {"https://evil.example"}}, {"Host": {"evil.example"}}} {
			if got := ask(h, method, path, header); got != http.StatusForbidden {
				t.Errorf("%s with %v: %d", route, header, got)
			}
		}
	}
	if shared != len(clients)-1 { // it takes no batches
		t.Errorf("the operators' port has %d of the %d routes for clients", shared, len(clients))
	}
	all := newTestServer(t, Config{}).routes().Routes()
	if want := len(clients) + len(operators) - shared; len(all) != want {
		t.Errorf("without --admin there are %d routes, want %d", len(all), want)
	}
	if got := ask(own, "PUT", "/v1/rooms/r", nil); got != http.StatusCreated {
		t.Errorf("a room on the operators' port: %d", got)
	}
}
