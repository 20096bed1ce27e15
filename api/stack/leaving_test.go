package stack

import (
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/memnet"
)

// With tokens, a peer that leaves gets a reset, which must not displace the response. And a client that does lose the
// response joins again, so its repeated request must remove the new peer.
func TestRegression_NobodyRemainsAfterLeave(t *testing.T) {
	for name, lost := range map[string]bool{"the response arrives": false, "the response is lost": true} {
		t.Run(name, func(t *testing.T) {
			memnet.Bubble(t, func(t *testing.T) {
				ctx := t.Context()
				w := &world{rec: new(Record), ctx: ctx, calm: make(chan struct{})}
				close(w.calm)
				w.start(t, Options{Latency: 10 * time.Millisecond})
				w.newHost().prepare()
				for range 10 {
					d := w.newDevice("ada", guest)
					c, err := client.Dial(ctx, d.config())
					must(t, err)
					t.Cleanup(func() { c.Close() })
					room, err := c.Join(ctx, hall, client.JoinOptions{})
					must(t, err)
					_, err = room.Mirror(ctx, everything...)
					must(t, err)
					_, err = room.Lock(ctx, lockedKey)
					must(t, err)
					peer := room.Peer()
					if lost {
						time.AfterFunc(15*time.Millisecond, func() { d.cut(false, (*memnet.Conn).Reset) })
					}
					must(t, room.Leave(ctx))
					if rejoined := room.Peer() != peer; rejoined != lost {
						t.Errorf("the client has joined again: got %v, want %v", rejoined, lost)
					}
					w.Settle()
					if found := inhabitants(w.Node(0).View()); found != nil {
						t.Fatalf("after Leave: %v", found)
					}
				}
			})
		})
	}
}
