package sim

import (
	"testing"
	"time"

	"conclave/cluster"
)

func TestG5_ANewLeadersFirstPassKeepsARenewal(t *testing.T) {
	opts := ordinary(52)
	opts.Configure = func(cfg *cluster.Config) { cfg.SlowTimers = 2 * time.Second }
	inBubble(t, opts, func(t *testing.T, c *Cluster, h *History) {
		const ttl = 5 * time.Second
		c.settled() // a transfer needs a voter that has reported
		ada := c.NewClient(h, "ada")
		ada.caller.Owner = "ada"
		fence := ada.hold(t, ttl)
		if err := c.Node(c.Leader()).Transfer(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		sent := h.Now()
		if !ada.renew(hall, stage, fence, ttl) {
			t.Fatal("the renewal was refused")
		}
		if got := h.ends(c, fence) - sent; got < ttl {
			t.Errorf("the lease ended %v after its renewal, the TTL is %v", got, ttl)
		}
	})
}
