package cluster

import (
	"testing"

	"conclave/fsm"
	"conclave/internal/memnet"
)

// Faults of what we build on, and of others in our place.

// A leader that lost and regained leadership between two looks has another term:
// nothing that it remembers from before counts, and nothing that it had ready is
// proposed.
func TestRegression_LeadershipRegainedBetweenTwoLooks(t *testing.T) {
	memnet.Bubble(t, testRegression_LeadershipRegainedBetweenTwoLooks)
}

func testRegression_LeadershipRegainedBetweenTwoLooks(t *testing.T) {
	g := startGroup(t, 3)
	g.ready()
	id := g.leader().ID()
	node := g.nodes[id]
	old := node.leader.leads()
	eventually(t, "it leads again, in another term", func() bool {
		to := "" // away, then back
		if g.leader().ID() != id {
			to = id
		} else if l := node.leader.leads(); l != nil && l.term > old.term {
			return true
		}
		_ = g.leader().Transfer(t.Context(), to)
		return false
	})
	if old.proposeEntry(&fsm.LogEntry{V: fsm.FormatVersion}, nil, func() {}) {
		t.Error("an entry of the earlier term was proposed")
	}
	answered := make(chan bool, 1)
	old.enqueue(&fsm.Batch{Node: id, Incarnation: node.Incarnation(), Seq: 1},
		func(proposed bool) { answered <- proposed })
	if <-answered {
		t.Error("a batch was taken in the earlier term")
	}
	if _, err := old.reads.runRound(1); err == nil {
		t.Error("a round of the earlier term was confirmed")
	}
}
