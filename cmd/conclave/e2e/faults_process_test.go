package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"conclave/internal/tier"
)

// Processes die, sleep and end. A leader that wakes, after another has led meanwhile, is
// asked at once by clients that know only it: their requests waited in its kernel. Logs are
// short, so that snapshots are taken, sent and deleted all the time. Every start succeeds.
func TestG1_G2_faults_of_processes(t *testing.T) {
	tier.Long(t)
	t.Parallel() // it waits most of the time
	// A node looks every 30 to 60 × timeout whether a snapshot is due.
	short := []string{"--snapshot-threshold", "50", "--trailing-logs", "25", "--timeout", "300ms"}
	tr := startTrial(startCluster(t, 3, slices.Concat(comparing, short)...))
	asleep := func(n *testNode) (wake func()) {
		n.signal(sigStop)
		return func() { n.signal(sigCont) }
	}
	tr.run(3,
		mishap{"the leader is killed", func() func() {
			n := tr.leader()
			n.kill()
			tr.succeeded(n)
			return n.start
		}},
		mishap{"a follower is killed", func() func() {
			n := tr.other(tr.leader())
			n.kill()
			tr.more(10)
			return n.start
		}},
		mishap{"all are killed at once", func() func() {
			for _, n := range tr.nodes {
				n.signal(syscall.SIGKILL)
			}
			for _, n := range tr.nodes {
				n.kill()
			}
			return tr.startAll
		}},
		mishap{"the leader sleeps", func() func() {
			n := tr.leader()
			wake := asleep(n)
			tr.succeeded(n)
			return wake
		}},
		mishap{"a follower sleeps", func() func() {
			n := tr.other(tr.leader())
			wake := asleep(n)
			tr.more(10)
			return wake
		}},
		mishap{"a follower is killed, and given a snapshot, and stopped", func() func() {
			n := tr.other(tr.leader())
			had := n.gauge("conclave_raft_applied_index")
			n.kill()
			leader := tr.leader(tr.without(n)...)
			eventually(t, leader.id+" has compacted its log past what "+n.id+" has", func() bool {
				return leader.snapshotIndex() > had+25
			})
			n.start()
			n.ready()
			if code := n.stop(); code != 0 {
				t.Errorf("%s ended with %d", n.id, code)
			}
			return n.start
		}},
		mishap{"a node is stopped", func() func() {
			n := tr.nodes[tr.rng.IntN(len(tr.nodes))]
			if code := n.stop(); code != 0 {
				t.Errorf("%s ended with %d", n.id, code)
			}
			tr.more(10)
			return n.start
		}},
		mishap{"all are stopped", func() func() {
			for _, n := range tr.nodes {
				n.signal(syscall.SIGTERM)
			}
			for _, n := range tr.nodes {
				n.wait()
			}
			return tr.startAll
		}},
	)
	for _, n := range tr.nodes {
		if left, _ := n.snapshots(); len(left) > 3 { // two, and one that is being deleted
			t.Errorf("%s keeps %q", n.id, left)
		}
	}
}

// snapshotIndex is the raft index of the node's newest snapshot, 0 if it has none.
func (n *testNode) snapshotIndex() (newest float64) {
	complete, _ := n.snapshots()
	for _, path := range complete {
		var term, index, ms uint64
		if _, err := fmt.Sscanf(filepath.Base(path), "%d-%d-%d", &term, &index, &ms); err == nil {
			newest = max(newest, float64(index))
		}
	}
	return newest
}

func (tr *trial) startAll() {
	for _, n := range tr.nodes {
		n.start()
	}
}
