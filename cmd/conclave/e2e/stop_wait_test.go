package e2e

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"conclave/internal/tier"
)

func (n *testNode) logged(text string) bool { return strings.Contains(n.log.String(), text) }

func (n *testNode) waitsToStop() bool { return n.logged("the majority needs this node") }

// With a check before the signal, such as can-stop in a preStop hook, both nodes heard that they could stop.
func TestRegression_of_two_nodes_that_are_told_to_stop_at_once_one_waits(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := startCluster(t, 3, "--stop-wait", "1h")
	both := []*testNode{c.nodes[0], c.nodes[1]}
	for _, n := range both {
		n.signal(syscall.SIGTERM)
	}
	goes := func(n *testNode) bool { return n.logged("stopping after a signal") }
	eventually(t, "one node stops", func() bool { return slices.ContainsFunc(both, goes) })
	if !goes(both[0]) {
		slices.Reverse(both)
	}
	first, second := both[0], both[1]
	first.wait()
	eventually(t, "the other node waits", second.waitsToStop)
	eventually(t, "the cluster accepts a write", func() bool {
		_, _, code := c.conclave([]string{second.url()}, "room", "open", "kept")
		return code == 0
	})
	if goes(second) {
		t.Fatalf("%s stops while %s is down", second.id, first.id)
	}
	first.start()
	if code := second.wait(); code != 0 {
		t.Errorf("after %s is back, %s exits with %d", first.id, second.id, code)
	}
}

// Each of the two nodes used to wait for the third one, which was never coming back.
func TestRegression_a_whole_cluster_stops_while_one_node_is_down(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := startCluster(t, 3, "--stop-wait", "1h", "--drain-delay", "3s")
	c.nodes[2].kill()
	c.nodes[0].signal(syscall.SIGTERM)
	eventually(t, "n1 waits", c.nodes[0].waitsToStop)
	c.nodes[1].signal(syscall.SIGTERM)
	for _, n := range c.nodes[:2] {
		if code := n.wait(); code != 0 {
			t.Errorf("%s exits with %d", n.id, code)
		}
	}
}

func TestStopWait_ends(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, test := range []struct {
		wait, says  string
		nodes, down int
	}{
		{"1s", "--stop-wait is over", 3, 1},
		{"1h", "there is no leader", 3, 2},
		{"1h", "too small", 1, 0},
	} {
		c := startCluster(t, test.nodes, "--stop-wait", test.wait, "--timeout", "400ms")
		for _, n := range c.nodes[1 : 1+test.down] {
			n.kill()
		}
		if n := c.nodes[0]; n.stop() != 0 || !n.logged(test.says) {
			t.Errorf("want exit code 0 and %q, got: %s", test.says, n.log.String())
		}
	}
}
