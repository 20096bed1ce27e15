package api

import (
	"testing"

	"conclave/internal/memnet"
)

func TestWebhooks_TheETagIsWhatIfMatchTakes(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, keys := newGuarded(t)
		const path, settings = "/v1/webhooks/results", `{"url":"https://localhost:1","key":"results"`
		first := s.do("PUT", path, settings+`}`, keys.operator()...).want(200).header.Get("ETag")
		if got := s.do("GET", path, "", keys.operator()...).want(200).header.Get("ETag"); got == "" || got != first {
			t.Fatalf("PUT sends the ETag %q, and GET %q", first, got)
		}
		ifMatch := append(keys.operator(), "If-Match", first)
		s.do("PUT", path, settings+`,"rooms":"a*"}`, ifMatch...).want(200)
		s.do("PUT", path, settings+`,"rooms":"b*"}`, ifMatch...).want(412)
	})
}
