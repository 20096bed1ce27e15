package api

import (
	"regexp"
	"strings"
	"testing"

	"conclave/api/internal/web"
	"conclave/internal/memnet"
)

func TestClientJS(t *testing.T) { memnet.Bubble(t, testClientJS) }

func testClientJS(t *testing.T) {
	s := newTestServer(t, Config{Auth: tokens{}})
	foreign := []string{"Origin", "https://other.example", "Authorization", "Bearer bad"}
	got := s.do("GET", web.RouteClientJS, "", foreign...).want(200)
	if !strings.Contains(got.body, "function joinRoom") || regexp.MustCompile(`(?m)^import\b`).MatchString(got.body) {
		t.Errorf("want the client without imports, got %.200s", got.body)
	}
	tag := got.header.Get("ETag")
	for known, status := range map[string]int{tag: 304, `"old", W/` + tag: 304, `"old"`: 200} {
		h := s.do("GET", web.RouteClientJS, "", "If-None-Match", known, "Origin", "null").want(status).header
		if h.Get("Access-Control-Allow-Origin") != "*" || h.Get("Cache-Control") != "no-cache" || h.Get("ETag") != tag {
			t.Errorf("with the tag %s: got %v", known, h)
		}
	}
	s.do("GET", "/v1", "", foreign...).want(403)
	newTestServer(t, Config{NoClientJS: true}).do("GET", web.RouteClientJS, "").want(404)
}
