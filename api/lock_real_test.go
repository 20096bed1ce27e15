package api

import (
	"context"
	"fmt"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"time"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/fsm"
	"conclave/lock"
)

// TestGrants_costTheirNumber: what is done to tell a wait of its end does not grow with
// how many wait. It is done on the goroutine that applies the log. Work is counted in
// allocated bytes, so that the machine's speed does not matter.
func TestGrants_costTheirNumber(t *testing.T) {
	useRealSockets(t)
	for name, late := range map[string]bool{"whose place is known": false, "whose place becomes known later": true} {
		t.Run(name, func(t *testing.T) {
			each := func(n int) uint64 {
				g, c, p := service.NewGrants(), &told{grants: make([]fsm.WaitEnd, 0, n)}, &fsm.Published{}
				waits := make([]*service.Wait, n)
				for i := range waits {
					waits[i] = g.Announce("r", "default", "k")
					p.WaitEnds = append(p.WaitEnds, grantOf("s1", uint64(i+1), 9).WaitEnds...)
				}
				queue := func() {
					for i, w := range waits {
						w.Queued(lock.Owner{Name: "o"}, "s1", uint64(i+1), c.end)
					}
				}
				if !late {
					queue()
				}
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				g.Observe(p)
				if late {
					queue()
				}
				runtime.ReadMemStats(&after)
				if len(c.grants) != n || g.Size() != 0 {
					t.Fatalf("%d of %d were told, %d are left", len(c.grants), n, g.Size())
				}
				return (after.TotalAlloc - before.TotalAlloc) / uint64(n)
			}
			few, many := each(200), each(1600)
			t.Logf("bytes for each of 200: %d, of 1600: %d", few, many)
			if many > 2*few {
				t.Errorf("%d bytes for each of 200, %d for each of 1600", few, many)
			}
		})
	}
}

// TestRegression_ALockIsNotGrantedToNobody: clients that had gone stayed in the queue, or held the lock for its whole
// TTL.
func TestRegression_ALockIsNotGrantedToNobody(t *testing.T) {
	useRealSockets(t)
	const body = `{"owner":"b","ttl_ms":3600000,"wait_ms":60000}`
	for name, acquire := range map[string]func(*testServer, func()){
		// The request ends in the publication that grants the lock, just before the table of grants hears of it.
		"the client goes when it is granted": func(s *testServer, release func()) {
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			s.store.first = func(p *fsm.Published) {
				if len(p.WaitEnds) > 0 {
					cancel()
				}
			}
			answered := make(chan struct{})
			go func() {
				defer close(answered)
				req := httptest.NewRequestWithContext(ctx, "POST", locks+"stage", strings.NewReader(body))
				s.Handler().ServeHTTP(httptest.NewRecorder(), req)
			}()
			waitFor(s.t, "the place in line", func() bool { return s.queued("stage") == 1 })
			release()
			<-answered
		},
		"its outcome was unknown": func(s *testServer, release func()) {
			s.store.mu.Lock()
			s.store.lost = 1
			s.store.mu.Unlock()
			s.do("POST", locks+"stage", body).refused("unknown_outcome")
			release()
		},
		"one more byte follows the request": func(s *testServer, release func()) {
			conn, err := dialTCP(s.http, "")
			if err != nil {
				s.t.Fatal(err)
			}
			fmt.Fprintf(conn, "POST %sstage HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s", locks, len(body), body)
			waitFor(s.t, "the place in line", func() bool { return s.queued("stage") == 1 })
			fmt.Fprintln(conn)
			conn.Close()
			waitFor(s.t, "the end of the wait", func() bool { return s.queued("stage") == 0 })
			release()
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newTestServer(t, Config{Pace: protocol.Pace{Ping: 100 * time.Millisecond}})
			s.open("r")
			fence := s.do("POST", locks+"stage", `{"owner":"a","ttl_ms":60000}`).want(200).number("fence")
			acquire(s, func() { s.do("DELETE", fmt.Sprintf("%sstage?fence=%d&owner=a", locks, fence), "").want(200) })
			waitFor(t, "a free lock", func() bool { return s.holder("stage") == lock.Owner{} && s.queued("stage") == 0 })
		})
	}
}
