package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"conclave/fsm"
	"conclave/internal/memnet"
)

// What an operator is told while nodes fail, one after the other.
func TestStatus_tells_who_is_down_and_who_can_be_stopped(t *testing.T) {
	memnet.Bubble(t, testStatus_tells_who_is_down_and_who_can_be_stopped)
}

func testStatus_tells_who_is_down_and_who_can_be_stopped(t *testing.T) {
	g := startGroup(t, 3)
	g.ready()
	leader := g.leader()
	first, second := "", ""
	for id := range g.nodes {
		if g.nodes[id] != leader && first == "" {
			first = id
		} else if g.nodes[id] != leader {
			second = id
		}
	}
	// says is the status of the node in one line: members with how they are reached, and whether they can be stopped.
	says := func(n *groupNode) string {
		s := n.Status(t.Context())
		text := "tolerates -"
		if s.FailureTolerance != nil {
			text = fmt.Sprint("tolerates ", *s.FailureTolerance)
		}
		for _, m := range s.Members {
			safe := "-"
			if m.SafeToStop != nil {
				safe = fmt.Sprint(*m.SafeToStop)
			}
			switch m.ID {
			case first:
				text += fmt.Sprintf(", first %s %s", m.Reach, safe)
			case second:
				text += fmt.Sprintf(", second %s %s", m.Reach, safe)
			default:
				text += fmt.Sprintf(", leader %s %s", m.Reach, safe)
			}
		}
		return text
	}
	expect := func(n *groupNode, want ...string) {
		t.Helper()
		got := ""
		defer func() {
			if t.Failed() {
				t.Logf("got %s", got)
			}
		}()
		eventually(t, strings.Join(want, ", "), func() bool {
			got = says(n)
			for _, w := range want {
				if !strings.Contains(got, w) {
					return false
				}
			}
			return true
		})
	}
	for _, n := range g.nodes {
		expect(n, "tolerates 1", "first reachable true", "second reachable true", "leader reachable true")
	}
	g.stop(first)
	eventually(t, "the status has the end of a node of which the leader has just heard", func() bool {
		s, tolerance, safe := leader.OwnStatus(), 1, true
		s.FailureTolerance = &tolerance
		for i := range s.Members {
			s.Members[i].Healthy, s.Members[i].Reach, s.Members[i].SafeToStop = true, "", &safe
		}
		leader.addReach(t.Context(), s.Members)
		s.markLost()
		for _, m := range s.Members {
			if lost := m.ID == first; m.Healthy == lost || (m.Reach == ReachRefused) != lost || *m.SafeToStop != lost {
				return false
			}
		}
		return *s.FailureTolerance == 0
	})
	expect(leader, "tolerates 0", "first refused true", "second reachable false", "leader reachable false")
	expect(g.nodes[second], "tolerates 0", "first refused true")

	other := g.nodes[first].addr
	g.nodes["n9"] = &groupNode{addr: other, cfg: g.config("n9")}
	g.open("n9")
	expect(leader, "first another node answers")
	g.stop("n9")

	g.stop(second)
	expect(leader, "tolerates -", "first refused -", "second refused -", "leader reachable -")
	eventually(t, "the node says why it is not ready", func() bool {
		why := strings.Join(leader.WhyNotReady(), "; ")
		return strings.Contains(why, "2 of 3 voters are needed, 1 responds") && strings.Contains(why, second+" refuses connections at ")
	})
	eventually(t, "commands are refused at once", func() bool {
		answer := make(chan error, 1)
		leader.NewLane().Submit(put("r", "x", "1"), func(_ *fsm.Result, err error) { answer <- err })
		select {
		case err := <-answer: // before Submit returned
			unavailable := new(UnavailableError)
			return errors.As(err, &unavailable)
		default:
			return false
		}
	})
	if _, err := leader.Read(t.Context()); err == nil {
		t.Error("a read without a majority")
	}
}

// A removed node ends. If it is started again with its data, it says that it was removed, and waits until an operator
// adds it again: so it is with the volumes of a StatefulSet that is scaled down and up.
func TestMembership_a_removed_node_joins_again(t *testing.T) {
	memnet.Bubble(t, testMembership_a_removed_node_joins_again)
}

func testMembership_a_removed_node_joins_again(t *testing.T) {
	g := startGroup(t, 3)
	g.ready()
	leader, gone := g.leader(), g.follower()
	id := gone.ID()
	for _, running := range []bool{true, false} {
		if !running {
			g.stop(id)
		}
		if err := leader.RemoveMember(t.Context(), id, false, 0); err != nil {
			t.Fatal(err)
		}
		if running {
			<-gone.Removed()
			g.stop(id)
		}
		g.open(id)
		eventually(t, "it says that it was removed", func() bool {
			return strings.Contains(strings.Join(gone.WhyNotReady(), "; "),
				fmt.Sprintf("not a member in configuration %d", leader.members.configIndex()))
		})
		if err := leader.AddMember(t.Context(), id, gone.addr, false, 0); err != nil {
			t.Fatal(err)
		}
		eventually(t, "it serves and votes again", func() bool { return len(gone.WhyNotReady()) == 0 && g.voters() == 3 })
	}
}

// One name stands for all nodes, as that of a headless service does. They found a cluster at the addresses that they
// advertise. Then one of them advertises an address at which it does not answer: it keeps the old one, and is not
// healthy.
func TestMembership_a_node_must_answer_where_it_says(t *testing.T) {
	memnet.Bubble(t, testMembership_a_node_must_answer_where_it_says)
}

func testMembership_a_node_must_answer_where_it_says(t *testing.T) {
	g := &group{t: t, nodes: map[string]*groupNode{}}
	for i := range 3 {
		id := fmt.Sprint("n", i+1)
		listener := g.listen("127.0.0.1:0")
		g.addrs = append(g.addrs, listener.Addr().String())
		g.nodes[id] = &groupNode{addr: listener.Addr().String(), cfg: g.config(id), net: NewTCP(listener, 0)}
		t.Cleanup(func() { g.stop(id) })
	}
	for id, node := range g.nodes {
		node.cfg.Join, node.cfg.BootstrapExpect = []string{"conclave:7500"}, 3
		node.cfg.Lookup = func(_ context.Context, addrs []string) []string {
			if !slices.Equal(addrs, node.cfg.Join) {
				t.Errorf("looked up %v", addrs)
			}
			return g.addrs
		}
		g.open(id)
	}
	g.ready()

	node, leader := g.follower(), g.leader()
	id, addr := node.ID(), node.addr
	g.stop(id)
	node.net = NewTCP(g.listen(addr), 0)
	cfg := node.cfg
	cfg.Network, cfg.PeerAddr = node.net, "127.0.0.1:1"
	opened, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	node.Node = opened
	eventually(t, "the leader says what is wrong", func() bool {
		for _, m := range leader.Status(t.Context()).Members {
			if m.ID == id && !m.Healthy && m.PeerAddr == addr && m.ReachError == id+" advertises 127.0.0.1:1, and does not respond there" {
				return true
			}
		}
		return false
	})
	g.stop(id)
	g.open(id)
	eventually(t, "it is healthy again, and another one may fail", func() bool {
		status := leader.Status(t.Context())
		healthy := slices.ContainsFunc(status.Members, func(m Member) bool { return m.ID == id && m.Healthy })
		return healthy && status.FailureTolerance != nil && *status.FailureTolerance == 1
	})
}
