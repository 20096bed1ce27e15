package consensus

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"conclave/fsm"
)

// leaderOfTwo returns the transport of a leader that has committed an entry of its term, and its network. The other
// voter is called "follower".
func leaderOfTwo(t *testing.T) (*transport, *raft.InmemTransport) {
	_, a := raft.NewInmemTransport("leader")
	_, b := raft.NewInmemTransport("follower")
	a.Connect("follower", b) // only this direction, so the follower wins no election
	members := raft.Configuration{Servers: []raft.Server{
		{ID: "leader", Address: "leader"}, {ID: "follower", Address: "follower"},
	}}
	var r *raft.Raft
	for _, network := range []*raft.InmemTransport{b, a} {
		c, log := raft.DefaultConfig(), raft.NewInmemStore()
		c.LocalID, c.Logger = raft.ServerID(network.LocalAddr()), Logger(slog.New(slog.DiscardHandler))
		node, err := raft.NewRaft(c, &raft.MockFSM{}, log, log, raft.NewInmemSnapshotStore(), network)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = node.Shutdown().Error() })
		r = node
	}
	if err := r.BootstrapCluster(members).Error(); err != nil {
		t.Fatal(err)
	}
	<-r.LeaderCh()
	if err := r.Barrier(0).Error(); err != nil {
		t.Fatal(err)
	}
	leader := &transport{self: "leader", log: testLog(raft.NewInmemStore(), nil, 0), notifier: newCommitNotifier(nil)}
	leader.raft.Store(r)
	leader.notifier.term, leader.notifier.newest = r.CurrentTerm(), r.CommitIndex()
	return leader, a
}

// These are premises of the proof in promise.go.
func TestG1_NoPromise(t *testing.T) {
	const sent = 10
	for name, change := range map[string]func(*testing.T, *transport, *raft.InmemTransport){
		"before an entry of the term is committed": func(_ *testing.T, leader *transport, _ *raft.InmemTransport) {
			leader.notifier.newest = 0
		},
		"while a change of members is not committed": func(t *testing.T, leader *transport, _ *raft.InmemTransport) {
			store(t, leader.log, []*raft.Log{{Index: sent - 1, Type: raft.LogConfiguration}})
		},
		"after the leader has stepped down": func(_ *testing.T, _ *transport, network *raft.InmemTransport) {
			network.DisconnectAll()
			time.Sleep(3 * time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				leader, network := leaderOfTwo(t)
				term := leader.notifier.term
				before := leader.promise("follower", term, sent)
				change(t, leader, network)
				if after := leader.promise("follower", term, sent); before != sent || after != 0 {
					t.Errorf("it promises %d and then %d, want %d and then nothing", before, after, sent)
				}
			})
		})
	}
}

// The entries of a deposed leader may never have been committed. If they stayed, this node could send them to others.
func TestG1_ASnapshotReplacesALogOfAnotherTerm(t *testing.T) {
	for term, want := range map[uint64]uint64{1: 1, 2: 9} {
		log, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
		if _, err := snapshots.Create(1, 8, term, raft.Configuration{}, 0, PeerEncoder()); err != nil {
			t.Fatal(err)
		}
		r := &Raft{log: testLog(log, nil, 8), transport: &transport{}}
		r.cfg = Config{Snapshots: snapshots, Fatal: func(err error) { t.Error(err) }}
		store(t, r.log, commands(1, 10))
		r.published(&fsm.Published{Restored: true, Index: 8})
		if first, _ := log.FirstIndex(); first != want {
			t.Errorf("after a snapshot of term %d, the log of term 1 begins at %d, want %d", term, first, want)
		}
	}
}
