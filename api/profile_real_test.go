package api

import (
	"context"
	"strings"
	"testing"

	"conclave/api/internal/admin"
	"conclave/internal/tier"
)

// One profile is recorded at a time, for a limited time. It ends when its client goes.
func TestProfile_IsBounded(t *testing.T) {
	tier.LongWithRace(t)
	useRealSockets(t)
	s := newTestServer(t, Config{})
	for _, name := range admin.ProfileNames {
		query := ""
		if name == "profile" || name == "trace" {
			query = "?seconds=1"
		}
		if r := s.do("GET", "/debug/pprof/"+name+query, "").want(200); len(r.body) < 50 {
			t.Errorf("%s has %d bytes", name, len(r.body))
		}
	}
	if text := s.do("GET", "/debug/pprof/goroutine?debug=2", "").want(200).body; !strings.Contains(text, "GetProfile") {
		t.Errorf("the stack of this request is missing: %.500s", text)
	}
	for _, bad := range []string{
		"profile?seconds=61", "trace?seconds=11", "heap?seconds=0", "heap?debug=3", "heap?seconds=1&debug=1",
	} {
		s.do("GET", "/debug/pprof/"+bad, "").refused("bad_request")
	}
	s.do("GET", "/debug/pprof/cmdline", "").refused("not_found")

	ctx, cancel := context.WithCancel(t.Context())
	s.later(ctx, "GET", "/debug/pprof/profile?seconds=60", "")
	waitFor(t, "the node records", func() bool { return len(s.admin.Recorder) == 1 })
	s.do("GET", "/debug/pprof/heap", "").refused("unavailable")
	cancel()
	waitFor(t, "the recording ends with its client", func() bool { return len(s.admin.Recorder) == 0 })
	s.do("GET", "/debug/pprof/heap", "").want(200)
}

// The CPU profiler waits in a system call, which stops the clock of a bubble.
func TestOpenAPI_theDebugReportIsAsDescribed(t *testing.T) {
	tier.LongWithRace(t)
	useRealSockets(t)
	askOperations(t, func(id string) bool { return id == "getDebugReport" })
}
