package e2e

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// other is a running node that is not the one given.
func (c *testCluster) other(than *testNode) *testNode {
	for _, n := range c.nodes {
		if n != than && n.cmd != nil {
			return n
		}
	}
	c.t.Fatal("no other node runs")
	return nil
}

// wipe removes the node's data, as a new disk would.
func (n *testNode) wipe() {
	n.t.Helper()
	if err := os.RemoveAll(n.data); err != nil {
		n.t.Fatal(err)
	}
}

// Under load a fourth and a fifth node join by one command each, and two of the
// first three are removed, the leader among them. No client sees a failure.
func TestG15_nodes_join_and_leave_under_load(t *testing.T) {
	tier.Long(t)
	c := startCluster(t, 3)
	first := c.nodes[0]
	var watchers []*watcher
	c.open("load")
	for i := range c.nodes {
		watchers = append(watchers, c.watch("load", i))
	}
	l := c.startLoad("load", 2)
	l.more(20)

	start := time.Now()
	for _, id := range []string{"n4", "n5"} {
		node := c.add(id, "--join", first.peer)
		node.start()
		node.ready()
		t.Logf("%v: %s serves", time.Since(start), id)
		eventually(t, id+" votes", func() bool { return first.member(id).Voter })
		t.Logf("%v: %s votes", time.Since(start), id)
		l.more(20)
	}

	leader := c.leader()
	gone := []*testNode{leader, c.other(leader)}
	stay := c.without(gone...)
	for _, n := range gone {
		servers := []string{stay[0].url(), stay[1].url(), stay[2].url()}
		if _, stderr, code := c.conclave(servers, "cluster", "remove", n.id); code != 0 {
			t.Fatalf("remove %s: exit code %d: %s", n.id, code, stderr)
		}
		t.Logf("%v: %s is removed", time.Since(start), n.id)
		l.more(20)
		if code := n.wait(); code != 0 {
			t.Errorf("%s, removed, exited with %d", n.id, code)
		}
		t.Logf("%v: %s has ended by itself", time.Since(start), n.id)
		l.more(20)
	}
	l.finish()
	t.Logf("%v: the load has ended with %d writes", time.Since(start), l.acked())

	status := c.leader(stay...).status()
	if got := len(status.Members); got != 3 {
		t.Errorf("%d members, want 3: %+v", got, status.Members)
	}
	for _, m := range status.Members {
		if !m.Voter {
			t.Errorf("%s does not vote", m.ID)
		}
	}
	l.check(newHTTPFor(t, stay...))
	for _, w := range watchers {
		for _, wr := range l.writers {
			eventually(t, w.name+" sees all of "+wr.key, func() bool { return w.reached(wr.key, uint64(wr.acked.Load())) })
		}
		w.check(t)
	}
}

// without is all nodes but these.
func (c *testCluster) without(these ...*testNode) (rest []*testNode) {
next:
	for _, n := range c.nodes {
		for _, not := range these {
			if n == not {
				continue next
			}
		}
		rest = append(rest, n)
	}
	return rest
}

// newHTTPFor is a client that goes on among these nodes.
func newHTTPFor(t *testing.T, nodes ...*testNode) *client.HTTP {
	t.Helper()
	var urls []string
	for _, n := range nodes {
		urls = append(urls, n.url())
	}
	h := newHTTP(t, patience, urls...)
	t.Cleanup(func() { h.Close() })
	return h
}

// Changes that would harm the cluster are refused, and change nothing.
func TestG15_refuses_changes_that_would_hurt(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := startCluster(t, 3)
	members := c.nodes
	before := c.leader().status()
	stranger := c.add("stranger") // runs, and waits to be added
	stranger.start()
	eventually(t, "the stranger listens", func() bool {
		h := stranger.http1()
		defer h.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err := h.Info(ctx)
		return err == nil
	})
	nobody := freeAddr(t)

	refused := func(what string, want int, args ...string) {
		t.Helper()
		start := time.Now()
		stdout, stderr, code := c.conclave(c.urls(0)[:len(members)], args...)
		if code == 0 || want != 0 && code != want {
			t.Errorf("%s: exit code %d, want it refused (%d); it printed %s%s", what, code, want, stdout, stderr)
		}
		t.Logf("%s: %v: exit code %d: %s", what, time.Since(start).Round(time.Millisecond), code, stderr)
	}
	refused("an address where nobody is", 0, "cluster", "join", "n4", nobody, "--patience", "0")
	refused("an address that is none", cli.ExitUsage, "cluster", "join", "n4", "127.0.0.1:port")
	refused("the address of another node than named", cli.ExitRefused, "cluster", "join", "n4", stranger.peer)
	refused("an id that is taken", cli.ExitRefused, "cluster", "join", "n1", stranger.peer)
	refused("a member that is one already, at another's address", cli.ExitRefused, "cluster", "join", "n1", c.nodes[1].peer)
	refused("a member that is not there", cli.ExitRefused, "cluster", "remove", "n9")
	refused("a configuration that nobody saw", cli.ExitRefused, "cluster", "demote", "n1", "--if-config", fmt.Sprint(before.ConfigIndex+1))
	refused("a new leader that is no member", cli.ExitRefused, "cluster", "transfer", "n9")
	if after := c.leader(members...).status(); after.ConfigIndex != before.ConfigIndex {
		t.Errorf("the configuration changed from %d to %d: %+v", before.ConfigIndex, after.ConfigIndex, after.Members)
	}

	// With one of three dead, removing one of the others would leave a majority of
	// two of which one is dead.
	leader := c.leader(members...)
	dead := c.other(leader)
	dead.kill()
	eventually(t, dead.id+" is seen to be dead", func() bool { m := leader.member(dead.id); return m.ID != "" && !m.Healthy })
	for _, n := range members {
		if n != leader && n != dead {
			refused("a removal that loses the quorum", cli.ExitRefused, "cluster", "remove", n.id)
		}
	}
	if after := leader.status(); after.ConfigIndex != before.ConfigIndex {
		t.Errorf("the configuration changed from %d to %d: %+v", before.ConfigIndex, after.ConfigIndex, after.Members)
	}

	// Removing the dead one is right.
	if _, stderr, code := c.conclave([]string{leader.url()}, "cluster", "remove", dead.id); code != 0 {
		t.Errorf("removing the dead node: exit code %d: %s", code, stderr)
	}
}

// Leadership goes where an operator wants it; a demoted voter can be promoted.
func TestCluster_transfer_demote_promote(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := startCluster(t, 3)
	c.open("load")
	leader := c.leader()
	to := c.other(leader)
	eventually(t, to.id+" is seen to be alive", func() bool { return leader.member(to.id).Healthy })
	run := func(args ...string) {
		t.Helper()
		if _, stderr, code := c.conclave(c.urls(0), args...); code != 0 {
			t.Fatalf("conclave %v: exit code %d: %s", args, code, stderr)
		}
	}
	run("cluster", "transfer", to.id)
	eventually(t, to.id+" leads", func() bool { return c.leader() == to })
	run("cluster", "demote", leader.id)
	eventually(t, leader.id+" does not vote", func() bool { m := to.member(leader.id); return m.ID != "" && !m.Voter })
	run("cluster", "promote", leader.id)
	eventually(t, leader.id+" votes", func() bool { return to.member(leader.id).Voter })
	if _, err := c.http(0).Put(t.Context(), "load", "x", 1); err != nil {
		t.Error(err)
	}

	// Two nodes fail. The third tells who is missing, and what to do.
	lost := c.without(to)
	for _, n := range lost {
		n.kill()
	}
	status := func() (string, int) {
		out, errs, code := c.conclave(c.urls(0), "cluster", "status", "--patience", "0")
		return out + errs, code
	}
	eventually(t, "the status tells that there is no leader", func() bool { _, code := status(); return code == cli.ExitUnavailable })
	out, _ := status()
	for _, want := range []string{
		"No leader: 2 of 3 voters are needed, 1 responds.", lost[0].id + ": nothing listens at " + lost[0].peer, "lost-majority.md",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("the status does not have %q:\n%s", want, out)
		}
	}
	eventually(t, "the probe names a missing node", func() bool {
		_, errs, code := c.conclave([]string{to.url()}, "health")
		return code == cli.ExitUnavailable && strings.Contains(errs, lost[1].id+" refuses connections")
	})
}

// A second process under the name of a living member is not taken in, whatever
// data folder it has: it ends and says why, and the cluster is as before.
func TestG15_a_second_node_of_one_name_stays_outside(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := startCluster(t, 3)
	members := c.nodes
	before := c.leader().status()
	twin := c.add("n1", "--join", members[0].peer+","+members[1].peer)
	twin.start()
	twin.misnamed("n1 is a member already and responds at " + members[0].peer)
	if after := c.leader(members...).status(); after.ConfigIndex != before.ConfigIndex || len(after.Members) != 3 {
		t.Errorf("the configuration changed from %d to %d: %+v", before.ConfigIndex, after.ConfigIndex, after.Members)
	}
}

// misnamed waits until the node has ended because its name is another's.
func (n *testNode) misnamed(why string) {
	n.t.Helper()
	if code := n.wait(); code != cli.ExitUsage {
		n.t.Errorf("%s exited with %d, want %d", n.id, code, cli.ExitUsage)
	}
	if said := n.log.String()[n.began:]; !strings.Contains(said, "usage: --id "+n.id+": ") || !strings.Contains(said, why) {
		n.t.Errorf("%s did not say %q: %s", n.id, why, said)
	}
}

// A typo in --data: the node joins with a new folder. With the old one it says what to do. Emptied, it joins again.
func TestRegression_a_node_starts_with_its_folder_of_before(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := startCluster(t, 3)
	node := c.other(c.leader())
	right := node.data
	node.kill()
	node.data += "-typo"
	node.start()
	node.ready()
	node.kill()
	node.data = right
	node.start()
	node.misnamed("start it with that directory, or rename this one")
	node.wipe()
	node.start()
	node.ready()
}

// A second machine with the id of a member asks to join while that member is down. It
// used to take its place. Now it waits, says for what, and ends when the member is
// back; only an operator gives it the place. Then the member ends, and says why.
func TestRegression_a_second_machine_with_the_id_of_a_member(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := startCluster(t, 3)
	leader := c.leader()
	first := c.other(leader)
	second := c.add(first.id, "--join", leader.peer)
	waits := func() {
		t.Helper()
		first.kill()
		second.start()
		eventually(t, "the second "+first.id+" says what it waits for", func() bool {
			return strings.Contains(second.log.String()[second.began:], "or at once with conclave cluster join --replace "+first.id+" "+second.peer)
		})
	}

	waits()
	first.start()
	first.ready()
	second.misnamed(first.id + " is a member already and responds at " + first.peer)
	eventually(t, first.id+" is healthy", func() bool { return leader.member(first.id).Healthy })
	if _, stderr, code := c.conclave([]string{leader.url()}, "cluster", "join", "--replace", first.id, second.peer); code == 0 {
		t.Errorf("a member that answers was replaced: %s", stderr)
	}

	waits()
	if _, stderr, code := c.conclave([]string{leader.url()}, "cluster", "join", first.id); code != cli.ExitUsage {
		t.Errorf("a join without an address: exit code %d: %s", code, stderr)
	}
	if _, stderr, code := c.conclave([]string{leader.url()}, "cluster", "join", "--replace", first.id); code != 0 {
		t.Fatalf("exit code %d: %s", code, stderr)
	}
	second.ready()
	if m := leader.member(first.id); m.PeerAddr != second.peer {
		t.Errorf("%s is at %s, want %s", first.id, m.PeerAddr, second.peer)
	}
	first.start()
	first.misnamed("the member of that name is at " + second.peer + " now")
	if got := len(c.leader(c.without(first)...).status().Members); got != 3 {
		t.Errorf("%d members", got)
	}
}
