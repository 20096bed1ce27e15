package e2e

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/tier"
)

// holdLock opens the room of servesLarge, and returns the fencing token of its lock.
func (c *testCluster) holdLock() uint64 {
	c.t.Helper()
	cfg := clientConfig(c.t, c.leader().url()) // with retries: a new cluster is ready just before its rules begin
	cfg.TLS, cfg.Token = c.nodes[0].trusted(), c.nodes[0].token
	h := newClient(c.t, cfg)
	_, err := h.OpenRoom(c.t.Context(), "r", client.Lasting())
	noError(c.t, err)
	grant, err := h.Acquire(c.t.Context(), "r", "lock", client.LockOwner("ada"), client.TTL(5*time.Minute))
	noError(c.t, err)
	return grant.Fence
}

// servesLarge reports whether a node serves a write of several packets, a linearizable read and a renewal.
func (n *testNode) servesLarge(fence uint64) bool {
	ctx, cancel := context.WithTimeout(n.t.Context(), time.Second)
	defer cancel()
	h := n.http1()
	_, write := h.Put(ctx, "r", "k", strings.Repeat("x", 2000))
	_, read := h.Get(ctx, "r", "k")
	_, renewal := h.Renew(ctx, "r", "lock", fence, "ada")
	return write == nil && read == nil && renewal == nil
}

// After 30 s, TCP's next retransmission is more than 20 s away. The limit here allows for a busy machine, and the log
// has the times.
func TestFaults_all_nodes_serve_soon_after_a_long_partition(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := prepareCluster(t, 3)
	n := isolate(t, c)
	c.found()
	fence := c.holdLock()
	for _, node := range c.nodes {
		eventually(t, node.id+" serves", func() bool { return node.servesLarge(fence) })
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
				node.servesLarge(fence)
			}
		})
	}
	clients.Wait()
	n.heal()
	healed := time.Now()
	for _, node := range c.nodes {
		eventually(t, node.id+" serves again", func() bool { return node.servesLarge(fence) })
	}
	took := time.Since(healed)
	if t.Log("all nodes serve after", took); took > 15*time.Second {
		t.Errorf("that took %v", took)
	}
}

func TestFaults_followers_take_over_from_a_leader_that_loses_large_packets(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	followersTakeOver(t, func(*testNode) {})
}

// On a busy machine, timeouts close connections. A restart closes them all, so each kind has to cross the faulty link.
func TestFaults_followers_take_over_with_new_connections_where_large_packets_are_lost(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	followersTakeOver(t, func(follower *testNode) {
		follower.kill()
		follower.start()
	})
}

// followersTakeOver drops the large packets to and from the leader, disturbs one follower, and waits until both serve.
func followersTakeOver(t *testing.T, disturb func(follower *testNode)) {
	c := prepareCluster(t, 3)
	n := isolate(t, c)
	certs := newCertificates(t, "n1,n2,n3") // a handshake of TLS can have large packets too
	for _, node := range c.nodes {
		node.args = []string{"--auth", "none", "--tls", "off", "--cert", filepath.Join(certs, node.id+".pem")}
	}
	c.found()
	fence := c.holdLock()
	leader := c.leader()
	own, others := n.of(leader)
	for _, o := range others {
		n.deaf(own, o, "-m", "length", "--length", "1400:65535")
		n.deaf(o, own, "-m", "length", "--length", "1400:65535")
	}
	followers := slices.DeleteFunc(slices.Clone(c.nodes), func(node *testNode) bool { return node == leader })
	disturb(followers[0])
	began := time.Now()
	for _, node := range followers {
		eventually(t, node.id+" serves", func() bool { return node.servesLarge(fence) })
	}
	t.Log("the followers serve after", time.Since(began))
}

// No packet tells the others that the old address is gone.
func TestFaults_a_leader_returns_at_another_address_after_a_power_loss(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := prepareCluster(t, 3)
	n := isolate(t, c)
	c.found()
	fence, old := c.holdLock(), c.leader()
	others := slices.DeleteFunc(slices.Clone(c.nodes), func(node *testNode) bool { return node == old })
	allServe := func(nodes ...*testNode) {
		for _, node := range nodes {
			eventually(t, node.id+" serves", func() bool { return node.servesLarge(fence) })
		}
	}
	allServe(c.nodes...)
	own, _ := n.of(old)
	n.ip("-n", own.name, "addr", "del", own.ip+"/24", "dev", "eth0")
	old.kill()
	allServe(others...)

	const moved = "10.77.0.9"
	n.ip("-n", own.name, "addr", "add", moved+"/24", "dev", "eth0")
	elsewhere.Store(moved, n.dial)
	defer elsewhere.Delete(moved)
	old.http, old.peer = moved+":7400", moved+":7500"
	old.start()
	allServe(old)
	if others[0] == c.leader() {
		slices.Reverse(others)
	}
	others[0].kill()
	began := time.Now()
	allServe(others[1], old)
	t.Log("the two that are left serve after", time.Since(began))
}
