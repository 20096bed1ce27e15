package integration

import (
	"context"
	"io"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/memnet"
)

func TestHTTP_leaves_a_silent_node(t *testing.T) {
	for name, test := range map[string]struct {
		call func(context.Context, *client.HTTP) error
		sum  string
	}{
		"write":  {func(ctx context.Context, h *client.HTTP) error { return errorOf(h.Add(ctx, "room", "n", 1)) }, "2"},
		"read":   {func(ctx context.Context, h *client.HTTP) error { return errorOf(h.Get(ctx, "room", "n")) }, "1"},
		"backup": {func(ctx context.Context, h *client.HTTP) error { return h.Snapshot(ctx, io.Discard, false) }, "1"},
		"watch": {func(ctx context.Context, h *client.HTTP) error {
			stream := h.Watch("room")
			defer stream.Close()
			return errorOf(stream.Next(ctx))
		}, "1"},
	} {
		t.Run(name, func(t *testing.T) {
			memnet.Bubble(t, func(t *testing.T) {
				s := startServers(t)
				h, err := client.NewHTTP(s.Config())
				if err != nil {
					t.Fatal(err)
				}
				defer h.Close()
				if _, err := h.Put(t.Context(), "room", "n", 1, client.OpenSession(time.Hour)); err != nil {
					t.Fatal(err)
				}
				s.Port(0).Hold(true)
				ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
				defer cancel()
				began := time.Now()
				if err := test.call(ctx, h); err != nil || time.Since(began) < 800*time.Millisecond {
					t.Errorf("after %v: %v; want success after two probes", time.Since(began), err)
				}
				s.Port(0).Hold(false)
				time.Sleep(time.Second) // the node runs its copy
				if e, err := h.Get(t.Context(), "room", "n"); err != nil || string(e.Value) != test.sum {
					t.Errorf("got %+v, %v; want %s", e, err, test.sum)
				}
			})
		})
	}
}

// The silent node wakes up while the moved request waits, or after that has got the lock.
func TestHTTP_a_wait_for_a_lock_leaves_a_silent_node(t *testing.T) {
	for _, silence := range []time.Duration{2 * time.Second, 5 * time.Second} {
		t.Run(silence.String(), func(t *testing.T) {
			memnet.Bubble(t, func(t *testing.T) {
				s := startServers(t)
				h, err := client.NewHTTP(s.Config())
				if err != nil {
					t.Fatal(err)
				}
				defer h.Close()
				_, err = h.Acquire(t.Context(), "room", "stage", client.TTL(3*time.Second), client.OpenSession(time.Hour))
				if err != nil {
					t.Fatal(err)
				}
				s.Port(0).Hold(true)
				time.AfterFunc(silence, func() { s.Port(0).Hold(false) })
				ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
				defer cancel()
				g, err := h.Acquire(ctx, "room", "stage", client.TTL(time.Minute), client.LockOwner("bob"))
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(10 * time.Second)
				if _, err := h.Renew(t.Context(), "room", "stage", g.Fence, "bob"); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
