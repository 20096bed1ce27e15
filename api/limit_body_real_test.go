package api

import (
	"bytes"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"conclave/api/internal/protocol"
	"conclave/internal/tier"
)

// heap is how much memory is in use, of the server and of the test.
func heap() int {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// Requests that stop before their last byte hold no more than their caller's share, and
// delay nobody else.
func TestG12_StalledBodiesHoldAShare(t *testing.T) {
	tier.LongWithRace(t)
	useRealSockets(t)
	s := newTestServer(t, proxied())
	s.open("r")
	s.limits.Requests.Wait = 100 * time.Millisecond
	const key = "/v1/rooms/r/stores/default/keys/k"
	before := heap()
	body := bytes.Repeat([]byte(" "), protocol.MaxBodyBytes-1) // all connections share it: copies would count as the server's
	for range 100 {
		conn, err := dialTCP(s.http, "")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		go func() {
			fmt.Fprintf(conn, "PUT %s HTTP/1.1\r\nHost: localhost\r\nX-Forwarded-For: 10.0.0.1\r\nContent-Length: %d\r\n\r\n",
				key, protocol.MaxBodyBytes)
			_, _ = conn.Write(body)
		}()
	}
	large := `"` + strings.Repeat("v", 50<<10) + `"`
	refused := func() bool {
		r := s.do("PUT", key, large, "X-Forwarded-For", "10.0.0.1")
		return r.status == http.StatusTooManyRequests && r.refused("rate_limited")["limit"] == "request_bytes"
	}
	waitFor(t, "the share to be used up", refused)
	s.do("PUT", key+"2", large, "X-Forwarded-For", "10.0.0.2").want(http.StatusCreated)
	s.do("PUT", key+"2", "1", "X-Forwarded-For", "10.0.0.1").want(http.StatusOK)
	if grown := heap() - before; grown > 16<<20 {
		t.Errorf("the server holds %d MiB", grown>>20)
	}
}

// A message may wait for a slow watcher, which is charged only for its data.
func TestEphemeral_DoesNotKeepItsRequestInMemory(t *testing.T) {
	tier.LongWithRace(t)
	useRealSockets(t)
	s := newSocketServer(t, unhurried())
	c := s.join("r", "")
	before := heap()
	for i := range 30 { // the store keeps all that are relayed
		c.must(nil, "send", fmt.Sprintf(`"ephemeral":true,"topic":"t%d",%s"data":1`, i, strings.Repeat(" ", 1<<20)))
	}
	if grown := heap() - before; grown > 15<<20 {
		t.Errorf("30 messages of one byte take %d bytes", grown)
	}
}
