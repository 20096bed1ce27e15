package api

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"runtime"
	"strings"
	"testing"
	"time"

	"conclave/api/internal/protocol"
	"conclave/fsm"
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
	for do, members := range map[string]string{"list": "", "watch": `"watch":[{}]`} {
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

// Clients that ask for much and read nothing hold no more memory than their address has.
func TestG12_UnreadAnswersHoldAShare(t *testing.T) {
	s := newTestServer(t, proxied())
	s.full("r")
	const store = "/v1/rooms/r/stores/default"
	before := heap()
	for i := range 200 {
		conn, err := dialTCP(s.http, "")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if err := setReadBuffer(conn, 4<<10); err != nil {
			t.Fatal(err)
		}
		const headers = " HTTP/1.1\r\nHost: localhost\r\nX-Forwarded-For: 10.0.0.1\r\n"
		if i%2 == 0 {
			fmt.Fprintf(conn, "GET %s%s\r\n", store, headers)
			continue
		}
		fmt.Fprintf(conn, "GET /v1/rooms/r/socket%sConnection: Upgrade\r\nUpgrade: websocket\r\n"+
			"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n", headers)
		if _, err := http.ReadResponse(bufio.NewReaderSize(conn, 1), nil); err != nil {
			t.Fatal(err)
		}
		hello := fmt.Sprintf(`{"id":1,"do":"hello","v":1,"client":"c%03d","observe":true,"watch":[{}]}`, i)
		conn.Write(append([]byte{0x81, 0x80 | byte(len(hello)), 0, 0, 0, 0}, hello...)) // masked with zeros
	}
	waitFor(t, "answers that wait for a place", func() bool {
		return s.limits.Answers.SharesWanted(netip.MustParseAddr("10.0.0.1")) > 2
	})
	s.do("GET", store, "", "X-Forwarded-For", "10.0.0.2").want(http.StatusOK)
	if grown := heap() - before; grown > 24<<20 {
		t.Errorf("the server holds %d MiB", grown>>20)
	}
}

// discard is an answer that nobody keeps.
type discard struct{ header http.Header }

func (d discard) Header() http.Header { return d.header }

func (discard) Write(b []byte) (int, error) { return len(b), nil }

func (discard) WriteHeader(int) {}

// Each page of 900 kB was made in memory of its own: 4 MB of garbage. Collecting it took the time of others.
func TestG12_Regression_LargeAnswersMakeNoGarbage(t *testing.T) {
	s := newTestServer(t, Config{})
	s.full("r")
	const pages = 100
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range pages {
		s.Handler().ServeHTTP(discard{http.Header{}}, httptest.NewRequestWithContext(t.Context(), "GET", "/v1/rooms/r/stores/default", nil))
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / pages; each > 2_000_000 { // the race detector drops a quarter of the buffers
		t.Errorf("%d bytes for each page", each)
	}
}

// TestRegression_AnswersAboutALockHoldAShare: a lock counted as 300 bytes in the budget of answers, whatever data its
// holders had, and an answer about a single lock did not count at all. So clients that read nothing held a megabyte for
// each request.
func TestRegression_AnswersAboutALockHoldAShare(t *testing.T) {
	s := newTestServer(t, proxied())
	s.open("r")
	for i := range 400 {
		r, err := s.store.Do(t.Context(), &fsm.Command{
			Kind: fsm.CommandAcquire, Room: "r", Caller: fsm.Caller{Owner: fmt.Sprint("o", i)},
			Acquire: &fsm.Acquire{Store: protocol.DefaultStore, Key: "l", Lock: fsm.LockRequest{
				TTL: 600_000, Shared: true, Data: []byte(`"` + strings.Repeat("d", 1000) + `"`),
			}},
		})
		if err := protocol.Outcome(r, err); err != nil {
			t.Fatal(err)
		}
	}
	const get = "GET %s HTTP/1.1\r\nHost: localhost\r\nX-Forwarded-For: %s\r\n"
	overHTTP := func(path string) func(net.Conn, string) {
		return func(conn net.Conn, from string) { fmt.Fprintf(conn, get+"\r\n", path, from) }
	}
	overSocket := func(members string) func(net.Conn, string) {
		return func(conn net.Conn, from string) {
			fmt.Fprintf(conn, get+"Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"+
				"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n", "/v1/rooms/r/socket", from)
			if _, err := http.ReadResponse(bufio.NewReaderSize(conn, 1), nil); err != nil {
				t.Fatal(err)
			}
			for _, m := range []string{
				fmt.Sprintf(`{"id":1,"do":"hello","v":1,"client":%q,"observe":true}`, conn.LocalAddr()),
				`{"id":2,"do":"locks"` + members + `}`,
			} {
				_, _ = conn.Write(append([]byte{0x81, 0x80 | byte(len(m)), 0, 0, 0, 0}, m...)) // masked with zeros
			}
		}
	}
	for i, test := range []struct {
		name string
		ask  func(conn net.Conn, from string)
	}{
		{"a lock", overHTTP("/v1/rooms/r/locks/default/l")},
		{"all locks", overHTTP("/v1/rooms/r/locks")},
		{"a lock, over a socket", overSocket(`,"key":"l"`)},
		{"all locks, over a socket", overSocket("")},
	} {
		t.Run(test.name, func(t *testing.T) {
			from, before := fmt.Sprint("10.0.0.", i+1), heap()
			for range 100 {
				conn, err := dialTCP(s.http, "")
				if err != nil {
					t.Fatal(err)
				}
				defer conn.Close()
				if err := setReadBuffer(conn, 4<<10); err != nil {
					t.Fatal(err)
				}
				test.ask(conn, from)
			}
			waitFor(t, "answers that wait for a place", func() bool {
				return s.limits.Answers.SharesWanted(netip.MustParseAddr(from)) > 2
			})
			if grown := heap() - before; grown > 24<<20 {
				t.Errorf("the server holds %d MiB", grown>>20)
			}
		})
	}
}

// TestRegression_TimesOfLeasesWaitForAPlace: over a socket, the times left of a lock's leases were fetched before the
// answer had a place in memory. So a client could have them fetched for many answers that it did not read.
func TestRegression_TimesOfLeasesWaitForAPlace(t *testing.T) {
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
