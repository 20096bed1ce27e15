package main

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"conclave/internal/tier"
)

// After 30 s, TCP's next retransmission is more than 20 s away. The limit here allows for a busy machine, and the log
// has the times.
func TestFaults_all_nodes_serve_soon_after_a_long_partition(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := prepareCluster(t, 3)
	n := isolate(t, c)
	c.found()
	c.says(0, "", "room", "open", "r", "--lasting")
	serves := func(node *testNode) bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		h := node.http1()
		_, write := h.Put(ctx, "r", "k", strings.Repeat("x", 2000))
		_, read := h.Get(ctx, "r", "k")
		return write == nil && read == nil
	}
	for _, node := range c.nodes {
		eventually(t, node.id+" serves", func() bool { return serves(node) })
	}
	for i, s := range n.nodes {
		for _, o := range n.nodes[:i] {
			n.apart(s, o)
		}
	}
	var clients sync.WaitGroup
	for _, node := range c.nodes {
		clients.Go(func() {
			for began := time.Now(); time.Since(began) < 30*time.Second; time.Sleep(200 * time.Millisecond) {
				serves(node)
			}
		})
	}
	clients.Wait()
	n.heal()
	healed := time.Now()
	for _, node := range c.nodes {
		eventually(t, node.id+" serves again", func() bool { return serves(node) })
	}
	took := time.Since(healed)
	if t.Log("all nodes serve after", took); took > 15*time.Second {
		t.Errorf("that took %v", took)
	}
}
