package client

import (
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"conclave/client/wire"
)

func TestHTTP_Lock_outlasts_silent_and_slow_nodes(t *testing.T) {
	silent := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	after := func(d time.Duration) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			if sleep(r.Context(), d) == nil {
				says(`{"expires_in_ms":1}`)(w, r)
			}
		}
	}
	for name, c := range map[string]struct {
		ttl      time.Duration
		renewals []http.HandlerFunc
	}{
		"two attempts reach a dead node": {DefaultTTL, []http.HandlerFunc{silent, silent, after(600 * time.Millisecond)}},
		"the node is overloaded":         {DefaultTTL, []http.HandlerFunc{after(4500 * time.Millisecond)}},
		"the next node is slow":          {DefaultTTL, []http.HandlerFunc{silent, after(2400 * time.Millisecond)}},
		"a short lease at a distance":    {time.Second, []http.HandlerFunc{after(300 * time.Millisecond)}},
	} {
		t.Run(name, func(t *testing.T) {
			granted := []http.HandlerFunc{says(`{"fence":7}`)}
			answers := slices.Concat(granted, c.renewals, slices.Repeat([]http.HandlerFunc{silent}, 5))
			httpBubble(t, answers, func(t *testing.T, h *HTTP, _ *[]heard) {
				lock, err := h.Lock(t.Context(), "r", "k", TTL(c.ttl))
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(c.ttl)
				if err := lock.Err(); err != nil {
					t.Errorf("got %v, want a renewed lock", err)
				}
			})
		})
	}
}

func TestHTTP_a_lock_that_has_ended_no_longer_sets_the_pace_of_renewals(t *testing.T) {
	granted := says(`{"fence":7}`)
	var asked atomic.Int32
	outage := slices.Repeat([]http.HandlerFunc{func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		refuses(wire.Errorf(wire.Unavailable, "no leader"))(w, r)
	}}, 2000)
	httpBubble(t, append([]http.HandlerFunc{granted, granted}, outage...), func(t *testing.T, h *HTTP, _ *[]heard) {
		long, err := h.Lock(t.Context(), "r", "long", TTL(64*time.Second))
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(19700 * time.Millisecond)
		short, err := h.Lock(t.Context(), "r", "short", TTL(time.Second)) // both have their turn at 20 s
		if err != nil {
			t.Fatal(err)
		}
		<-short.Done()
		time.Sleep(time.Second / 2)
		synctest.Wait()
		asked.Store(0)
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if n := asked.Load(); n == 0 || n > 40 || long.Err() != nil {
			t.Errorf("got %d requests in 10 s and %v, want a round each second for a lock that is held", n, long.Err())
		}
	})
}
