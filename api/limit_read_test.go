package api

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"conclave/internal/memnet"
	"conclave/internal/tier"
)

// full is a room with 15 values of 60 kB.
func (s *testServer) full(room string) {
	s.t.Helper()
	s.open(room)
	for i := range 15 {
		s.do("PUT", fmt.Sprintf("/v1/rooms/%s/stores/default/keys/k%d", room, i), `"`+strings.Repeat("v", 60_000)+`"`).want(http.StatusCreated)
	}
}

// Reads in a loop are limited by the bytes of their answers.
func TestG12_AnAddressReadsAtItsRate(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, testG12_AnAddressReadsAtItsRate)
}

func testG12_AnAddressReadsAtItsRate(t *testing.T) {
	cfg := proxied()
	cfg.BytesOutPerS, cfg.clock = 1<<20, func() time.Duration { return time.Hour }
	s := newTestServer(t, cfg)
	s.full("r")
	const store = "/v1/rooms/r/stores/default"
	greedy, other := []string{"X-Forwarded-For", "10.0.0.1"}, []string{"X-Forwarded-For", "10.0.0.2"}
	for range 18 { // of 900 kB: 16 MiB, and the answer that exceeds them
		s.do("GET", store, "", greedy...).want(http.StatusOK)
	}
	waitFor(t, "the last answer to be charged", func() bool { return s.do("GET", store, "", greedy...).status != http.StatusOK })
	for _, path := range []string{store, "/v1/rooms/r/events", "/metrics"} {
		if d := s.do("GET", path, "", greedy...).refused("rate_limited"); d["limit"] != "bytes_out_per_s" {
			t.Errorf("%s: %v", path, d)
		}
	}
	from := http.Header{"X-Forwarded-For": {"10.0.0.1"}}
	c := s.sockets().dialWith("r", from, nil)
	if f := c.do("hello", `"v":1,"client":"c","watch":[{}]`); f.Error == nil || f.Error.Details["limit"] != "bytes_out_per_s" {
		t.Errorf("hello that watches: %s", f.raw)
	}
	c.sendHello("")
	for do, members := range map[string]string{"list": "", "watch": `"watch":[{}]`, "messages": `"topic":"t"`} {
		if d := c.fails("rate_limited", do, members).Details; d["limit"] != "bytes_out_per_s" {
			t.Errorf("%s: %v", do, d)
		}
	}
	// It may still write, and others read.
	c.must(nil, "put", `"key":"k0","value":1`)
	s.do("PUT", store+"/keys/k1", "1", greedy...).want(http.StatusOK)
	s.do("GET", "/readyz", "", greedy...).want(http.StatusOK)
	s.do("GET", store, "", other...).want(http.StatusOK)
}

// discard is an answer that nobody keeps.
type discard struct{ header http.Header }

func (d discard) Header() http.Header { return d.header }

func (discard) Write(b []byte) (int, error) { return len(b), nil }

func (discard) WriteHeader(int) {}

// TestRegression_TimesOfLeasesWaitForAPlace: over a socket, the times left of a lock's leases were fetched before the
// answer had a place in memory. So a client could have them fetched for many answers that it did not read.
func TestRegression_TimesOfLeasesWaitForAPlace(t *testing.T) {
	memnet.Bubble(t, testRegression_TimesOfLeasesWaitForAPlace)
}

func testRegression_TimesOfLeasesWaitForAPlace(t *testing.T) {
	s := newSocketServer(t, Config{})
	c := s.join("r", "")
	for i := range 300 {
		s.overHTTP().do("POST", "/v1/rooms/r/locks/default/l", fmt.Sprintf(`{"owner":"o%d","mode":"shared","ttl_ms":60000}`, i)).want(200)
	}
	from := netip.MustParseAddr("127.0.0.1")
	if bad := s.limits.Answers.Take(t.Context(), from, s.limits.Answers.Each); bad != nil {
		t.Fatal(bad)
	}
	asked := s.store.leasesAsked.Load()
	one, all := c.send("locks", `"key":"l"`), c.send("locks", "")
	waitFor(t, "the answer to wait for a place", func() bool {
		return s.limits.Answers.SharesWanted(from) > 1
	})
	if n := s.store.leasesAsked.Load() - asked; n > 0 {
		t.Errorf("the times of %d leases are in memory", n)
	}
	s.limits.Answers.Give(from, s.limits.Answers.Each)
	for _, id := range []uint64{one, all} {
		if answer := c.answer(id); !strings.Contains(string(answer.OK), `"expires_in_ms":`) {
			t.Errorf("got %s %v", answer.OK, answer.Error)
		}
	}
}
