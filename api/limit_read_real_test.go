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

	"conclave/api/internal/protocol"
	"conclave/fsm"
	"conclave/internal/tier"
)

// Clients that ask for much and read nothing hold no more memory than their address has.
func TestG12_UnreadAnswersHoldAShare(t *testing.T) {
	tier.LongWithRace(t)
	useRealSockets(t)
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
		resp, err := http.ReadResponse(bufio.NewReaderSize(conn, 1), nil)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		hello := fmt.Sprintf(`{"id":1,"do":"hello","v":1,"client":"c%03d","observe":true,"watch":[{}]}`, i)
		frame := append([]byte{0x81, 0x80 | byte(len(hello)), 0, 0, 0, 0}, hello...) // masked with zeros
		if _, err := conn.Write(frame); err != nil {
			t.Fatal(err)
		}
	}
	waitFor(t, "answers that wait for a place", func() bool {
		return s.limits.Answers.SharesWanted(netip.MustParseAddr("10.0.0.1")) > 2
	})
	s.do("GET", store, "", "X-Forwarded-For", "10.0.0.2").want(http.StatusOK)
	if grown := heap() - before; grown > 24<<20 {
		t.Errorf("the server holds %d MiB", grown>>20)
	}
}

// Each page of 900 kB was made in memory of its own: 4 MB of garbage. Collecting it took the time of others.
func TestG12_Regression_LargeAnswersMakeNoGarbage(t *testing.T) {
	tier.LongWithRace(t)
	useRealSockets(t)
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
	tier.LongWithRace(t)
	useRealSockets(t)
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
			resp, err := http.ReadResponse(bufio.NewReaderSize(conn, 1), nil)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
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
