package cluster

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"conclave/internal/memnet"
)

// logBytes is what is in a node's log.
func (n *groupNode) logBytes(t testing.TB) (bytes int64) {
	t.Helper()
	first, err := n.cfg.Log.FirstIndex()
	if err != nil {
		t.Fatal(err)
	}
	last, err := n.cfg.Log.LastIndex()
	if err != nil {
		t.Fatal(err)
	}
	for i := first; i > 0 && i <= last; i++ {
		var l raft.Log
		if n.cfg.Log.GetLog(i, &l) == nil { // else it was just deleted
			bytes += int64(len(l.Data))
		}
	}
	return bytes
}

// Snapshots were taken after 65,536 entries, however large: requests that changed nothing
// let the log of every node grow to more than 100 GB.
func TestRegression_LargeEntriesDoNotFillTheDisk(t *testing.T) {
	memnet.Bubble(t, testRegression_LargeEntriesDoNotFillTheDisk)
}

func testRegression_LargeEntriesDoNotFillTheDisk(t *testing.T) {
	const bound = 1 << 20
	g := startGroup(t, 0)
	for _, id := range []string{"n1", "n2", "n3"} {
		g.addrs = append(g.addrs, g.newcomer(id, "127.0.0.1:0").addr)
	}
	for id, node := range g.nodes {
		node.cfg.Join, node.cfg.SnapshotBytes = g.addrs, bound
		g.open(id)
	}
	g.ready()
	value := `"` + strings.Repeat("x", 60_000) + `"`
	write := func(bytes int) {
		leader := g.leader()
		for range bytes / len(value) {
			do(t, leader, put("room", "key", value))
			// A follower that falls behind is sent a snapshot, and then has a shorter log than check expects.
			rev := leader.View().Rev()
			for id, node := range g.nodes {
				eventually(t, id+" keeps up", func() bool { return node.Node == nil || node.View().Rev() >= rev })
			}
		}
	}
	check := func(when string) {
		t.Helper()
		for id, node := range g.nodes {
			eventually(t, fmt.Sprintf("the log of %s %s has %d to %d bytes", id, when, bound/2, 2*bound+bound/4), func() bool {
				got := node.logBytes(t)
				return got > bound/2 && got < 2*bound+bound/4
			})
		}
	}
	write(8 * bound)
	check("after many writes")

	// A follower that lacks little gets entries, and no snapshot, which would leave a gap.
	away := g.follower().ID()
	g.stop(away)
	last, err := g.nodes[away].cfg.Log.LastIndex()
	if err != nil {
		t.Fatal(err)
	}
	write(bound / 2)
	g.open(away)
	g.ready()
	if err := g.nodes[away].cfg.Log.GetLog(last+1, new(raft.Log)); err != nil {
		t.Errorf("entry %d of the node that was away: %v", last+1, err)
	}
	write(4 * bound)
	check("after a restart")
}
