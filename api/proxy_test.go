package api

import (
	"strings"
	"testing"

	"conclave/internal/memnet"
)

func TestServer_takes_what_proxies_and_editors_have_changed(t *testing.T) {
	memnet.Bubble(t, testServer_takes_what_proxies_and_editors_have_changed)
}

func testServer_takes_what_proxies_and_editors_have_changed(t *testing.T) {
	s := newTestServer(t, Config{})
	s.open("r")
	const k = "/v1/rooms/r/stores/default/keys/k"
	put := s.do("PUT", k, "\ufeff1\r\n").want(201)
	if got := put.header.Get("Vary"); got != "Origin" {
		t.Errorf("without Origin: got Vary %q", got)
	}
	weak := "W/" + put.header.Get("ETag")
	s.do("PUT", k, "2", "If-Match", weak).want(200)
	s.do("PUT", k, "3", "If-Match", weak).want(412)
	if r := s.do("PUT", k, "\xff\xfe1\x00").want(400); !strings.Contains(r.body, "malformed JSON at byte 0") {
		t.Errorf("got %s", r.body)
	}
	for _, kind := range []string{"text/plain", "application/"} {
		r := s.do("PATCH", k, `{"add":1}`, "Content-Type", kind).want(415)
		if got := r.header.Get("Accept-Patch"); !strings.Contains(got, "application/merge-patch+json") {
			t.Errorf("%s: got Accept-Patch %q", kind, got)
		}
	}
}

func TestProxy_aTagWithItsCodingCounts(t *testing.T) {
	memnet.Bubble(t, testProxy_aTagWithItsCodingCounts)
}

func testProxy_aTagWithItsCodingCounts(t *testing.T) {
	s := newTestServer(t, Config{})
	s.open("r")
	tag := strings.TrimSuffix(s.do("PUT", keys+"k", "1").header.Get("ETag"), `"`) + `-gzip"`
	s.do("PUT", keys+"k", "2", "If-Match", tag).want(200)
	s.do("PUT", keys+"k", "3", "If-Match", tag).want(412)
}
