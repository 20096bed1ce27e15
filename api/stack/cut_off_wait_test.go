package stack

import (
	"context"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/memnet"
)

// A node that does not follow the log never learns that a wait is over, so it must send the waiter to another node.
func TestCutOff_AWaitOverHTTPMoves(t *testing.T) {
	for name, fail := range map[string]func(s *Stack, i int){
		"cut off":   func(s *Stack, i int) { s.Net.Cut(s.Server(s.Leader()).Name, s.Server(i).Name) },
		"isolated":  func(s *Stack, i int) { s.Isolate(i) },
		"slow disk": func(s *Stack, i int) { s.Server(i).Disk.Throttle(8 * time.Second) },
	} {
		t.Run(name, func(t *testing.T) {
			memnet.Bubble(t, func(t *testing.T) {
				s := Start(t, Options{})
				ctx, cancel := context.WithTimeout(t.Context(), 25*time.Second)
				defer cancel()
				sick, other := s.Followers()[0], s.Followers()[1]
				h, err := client.NewHTTP(s.Config(sick, other))
				must(t, err)
				defer h.Close()
				s.Port(other).Refuse(true)
				_, err = h.Acquire(ctx, "r", "k", client.OpenLasting(), client.TTL(18*time.Second))
				must(t, err)
				s.Port(other).Refuse(false)

				time.AfterFunc(time.Second, func() { fail(s, sick) })
				lock, err := h.Lock(ctx, "r", "k")
				s.Mend()
				must(t, err)
				time.Sleep(10 * time.Second) // the node's late cancellation must not take the lock back
				must(t, lock.Unlock(t.Context()))
			})
		})
	}
}
