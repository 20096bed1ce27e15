package e2e

import (
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// firewall filters the connections between nodes that share a network namespace, by the user who dials.
type firewall struct {
	*netns
	users map[*testNode]string
}

// behindFirewall moves the nodes of a cluster into one namespace, and gives each a user ID of its own.
func behindFirewall(t *testing.T, c *testCluster) *firewall {
	t.Helper()
	for _, tool := range []string{"nft", "setpriv"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("a firewall between users needs %s: %v", tool, err)
		}
	}
	f := &firewall{isolate(t, c), map[*testNode]string{}}
	const host = "10.77.0.254"
	f.ip("-n", f.hub, "link", "set", "lo", "up")
	elsewhere.Store(host, f.dial)
	t.Cleanup(func() { elsewhere.Delete(host) })
	for i, node := range c.nodes {
		f.users[node] = strconv.Itoa(61001 + i)
		node.http, node.peer = fmt.Sprint(host, ":", 7400+i), fmt.Sprint(host, ":", 7500+i)
		node.within = []string{
			"ip", "netns", "exec", f.hub, "setpriv", "--reuid", f.users[node], "--pdeathsig", "keep",
			"--inh-caps", "+dac_override", "--ambient-caps", "+dac_override", // for the test's private directories
		}
	}
	f.nft("add table inet test; add chain inet test out { type filter hook output priority 0; }")
	return f
}

func (f *firewall) nft(commands string) {
	f.t.Helper()
	f.ip("netns", "exec", f.hub, "nft", commands)
}

// drop discards the packets of the connections that one node opens to another, old and new.
func (f *firewall) drop(from, to *testNode) { f.block(from, to, "drop") }

// block is like drop, with any verdict of nftables.
func (f *firewall) block(from, to *testNode, verdict string) {
	f.t.Helper()
	_, port, _ := net.SplitHostPort(to.peer)
	f.nft(fmt.Sprintf("add rule inet test out meta skuid %s tcp dport %s %s", f.users[from], port, verdict))
}

func (f *firewall) open() { f.nft("flush chain inet test out") }

// canStop returns the exit code of cluster can-stop for a node.
func (f *firewall) canStop(node *testNode) int {
	args := []string{"netns", "exec", f.hub, binary, "cluster", "can-stop", "--server", node.url()}
	if err := exec.CommandContext(f.t.Context(), "ip", args...).Run(); err != nil {
		return cli.ExitStatus(err)
	}
	return cli.ExitDone
}

// The log has the times. The simulation checks them.
func TestG16_followers_take_over_from_a_leader_behind_a_firewall(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := prepareCluster(t, 3)
	f := behindFirewall(t, c)
	c.found()
	fence, leader := c.holdLock(), c.leader()
	allServe := func(when string, nodes []*testNode) {
		began := time.Now()
		for _, node := range nodes {
			eventually(t, node.id+" serves "+when, func() bool { return node.servesLarge(fence) })
		}
		t.Log(len(nodes), "nodes serve", when, "after", time.Since(began))
	}
	followers := slices.DeleteFunc(slices.Clone(c.nodes), func(node *testNode) bool { return node == leader })
	for _, node := range followers {
		f.drop(node, leader)
	}
	allServe("behind the firewall", followers)
	f.open()
	allServe("without the firewall", c.nodes)
}

// One server grows to three, and the new machines admit only the first.
func TestG16_status_names_a_firewall_between_followers(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := prepareCluster(t, 3)
	f := behindFirewall(t, c)
	first, second, third := c.nodes[0], c.nodes[1], c.nodes[2]
	f.block(second, third, "reject") // to n2, it looks as if n3 did not run
	f.drop(third, second)
	first.args = append(first.args, "--bootstrap-expect", "1")
	for _, node := range c.nodes {
		if node != first {
			node.args = append(node.args, "--join", first.peer)
		}
		node.start()
		node.ready()
	}
	warnings := func() string {
		if s := first.status(); s != nil && s.FailureTolerance != nil {
			return fmt.Sprint("may fail ", *s.FailureTolerance, s.Explain())
		}
		return ""
	}
	eventually(t, "status names both links", func() bool {
		got := warnings()
		return strings.HasPrefix(got, "may fail 0") && strings.Contains(got, "n2 cannot connect to n3 at "+third.peer) &&
			strings.Contains(got, "n3 cannot connect to n2 at "+second.peer)
	})
	if code := f.canStop(first); code != cli.ExitTimedOut {
		t.Errorf("can-stop of n1 exits with %d, want %d", code, cli.ExitTimedOut)
	}
	eventually(t, "n2 can stop", func() bool { return f.canStop(second) == cli.ExitDone })
	f.open()
	eventually(t, "n1 can stop", func() bool { return f.canStop(first) == cli.ExitDone })
	if got := warnings(); strings.Contains(got, "cannot connect") {
		t.Errorf("status still says %s", got)
	}
}
