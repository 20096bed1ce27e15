package client

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// renewalLoad has clients hold locks with the default TTL behind one address, for two minutes of virtual time.
type renewalLoad struct {
	clients, locksEach int
	// delay returns how long the response to a renewal takes. Calls do not overlap.
	delay func() time.Duration
}

// run returns how many locks were lost, and how many requests for renewals were sent.
func (load renewalLoad) run(t *testing.T) (lost, requests int) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		s := &scripted{t: t, conns: make(chan net.Conn)}
		s.server = &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if refusesBatch(w, r) {
				return
			}
			_, _ = io.Copy(io.Discard, r.Body) // only then does the server notice that the client hangs up
			if r.Method == http.MethodPut || r.URL.Path == "/v1/renewals" {
				mu.Lock()
				requests++
				delay := load.delay()
				mu.Unlock()
				_ = sleep(r.Context(), delay)
			}
			fmt.Fprint(w, `{"fence":7,"expires_in_ms":1,"not_renewed":[]}`)
		})}
		go func() { _ = s.server.Serve(s) }() // it ends with Close
		defer s.server.Close()
		var holders sync.WaitGroup
		var ended atomic.Int32
		for i := range load.clients {
			holders.Go(func() {
				time.Sleep(time.Duration(i) * DefaultTTL / 3 / time.Duration(load.clients))
				ended.Add(load.hold(t, s))
			})
		}
		holders.Wait()
		lost = int(ended.Load())
	})
	return lost, requests
}

func (load renewalLoad) hold(t *testing.T, s *scripted) (lost int32) {
	cfg := s.config()
	cfg.Servers = cfg.Servers[:1]
	h, err := NewHTTP(cfg)
	if err != nil {
		t.Error(err)
		return 0
	}
	defer h.Close()
	var locks []*Lock
	for i := range load.locksEach {
		l, err := h.Lock(context.Background(), "r", fmt.Sprint(i))
		if err != nil {
			t.Error(err)
			return 0
		}
		locks = append(locks, l)
	}
	time.Sleep(2 * time.Minute)
	for _, l := range locks {
		if l.Err() != nil {
			lost++
		}
	}
	return lost
}

// overloaded returns the delays of a server with one queue, which also works on requests that nobody waits for. During
// the stretch that begins after 30 s, each request costs it so much time.
func overloaded(cost, stretch time.Duration) func() time.Duration {
	var begins, free time.Time
	return func() time.Duration {
		now := time.Now()
		if begins.IsZero() {
			begins = now.Add(30 * time.Second)
		}
		if free.Before(now) {
			free = now
		}
		if free.After(begins) && free.Before(begins.Add(stretch)) {
			free = free.Add(cost)
		}
		free = free.Add(10 * time.Millisecond)
		return free.Sub(now)
	}
}

func TestHTTP_locks_outlast_a_frozen_node_behind_a_load_balancer(t *testing.T) {
	for name, locksEach := range map[string]int{"alone": 1, "together": 3} {
		t.Run(name, func(t *testing.T) {
			attempts := 0
			lost, _ := renewalLoad{1, locksEach, func() time.Duration {
				attempts++
				if attempts%7 != 0 { // six attempts in a row reach the frozen node
					return time.Hour
				}
				return time.Millisecond
			}}.run(t)
			if lost > 0 {
				t.Errorf("lost %d locks, want none", lost)
			}
		})
	}
}

// With repeats at every twentieth of the TTL, however slow the responses, this overload costs all locks.
func TestHTTP_repeated_renewals_do_not_feed_an_overload(t *testing.T) {
	for name, locksEach := range map[string]int{"alone": 1, "together": 3} {
		t.Run(name, func(t *testing.T) {
			const clients, usualRequests = 100, 100 * 24
			// For 20 s, the server has two thirds of the capacity that the renewals need.
			lost, requests := renewalLoad{clients, locksEach, overloaded(65*time.Millisecond, 20*time.Second)}.run(t)
			if lost > clients*locksEach/3 || requests > usualRequests*11/10 {
				t.Errorf("lost %d of %d locks with %d requests, want at most a third, and a tenth more requests than %d",
					lost, clients*locksEach, requests, usualRequests)
			}
		})
	}
}
