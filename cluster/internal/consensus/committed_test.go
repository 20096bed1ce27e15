package consensus

import (
	"log/slog"
	"testing"

	"github.com/hashicorp/raft"
)

// TestTransport_CommittedEntriesAreNotCompared: raft gets only the entries of a leader's request that this
// server does not have, and takes none for committed that the request does not have.
func TestTransport_CommittedEntriesAreNotCompared(t *testing.T) {
	_, inner := raft.NewInmemTransport("follower")
	follower, err := newTransport(inner, "follower.d", t.TempDir(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer follower.Close()
	follower.published(100)
	for _, c := range []struct {
		name                        string
		prev, last, commit          uint64 // of the request; its entries follow prev
		wantPrev, first, wantCommit uint64 // what raft gets; first 0: no entries
	}{
		{"all before the last one known", 80, 96, 200, 0, 0, 96},
		{"some after it", 90, 102, 200, 0, 101, 102},
		{"those that follow it", 100, 102, 101, 0, 101, 101},
		{"later ones", 101, 103, 200, 101, 102, 103},
		{"from the first on", 0, 101, 200, 0, 101, 101},
		{"none", 100, 100, 100, 0, 0, 100},
		{"none, after a later one", 150, 150, 200, 150, 0, 150},
	} {
		req := &raft.AppendEntriesRequest{Term: 3, PrevLogEntry: c.prev, PrevLogTerm: 2, LeaderCommitIndex: c.commit}
		for i := c.prev + 1; i <= c.last; i++ {
			req.Entries = append(req.Entries, &raft.Log{Index: i, Term: 2})
		}
		got := follower.withoutCommitted(req).(*raft.AppendEntriesRequest)
		var first uint64
		if len(got.Entries) > 0 {
			first = got.Entries[0].Index
		}
		if got.PrevLogEntry != c.wantPrev || first != c.first || got.LeaderCommitIndex != c.wantCommit ||
			got.Term != 3 {
			t.Errorf("%s: raft is asked for entry %d, gets entries from %d on, commits up to %d; want %d, %d, %d",
				c.name, got.PrevLogEntry, first, got.LeaderCommitIndex, c.wantPrev, c.first, c.wantCommit)
		}
		if len(req.Entries) != int(c.last-c.prev) || req.PrevLogEntry != c.prev {
			t.Errorf("%s: the request itself was changed", c.name)
		}
	}
}

// TestLog_DeleteRange: a configuration that is deleted because a snapshot has it is in force, one
// that a newer leader replaces is not, also when it is among the first entries of the log.
func TestLog_DeleteRange(t *testing.T) {
	log := testLog(raft.NewInmemStore(), nil, 35)
	log.restored(&raft.SnapshotMeta{Index: 35, ConfigurationIndex: 30})
	if err := log.StoreLogs([]*raft.Log{{Index: 36, Type: raft.LogConfiguration}, {Index: 37}}); err != nil {
		t.Fatal(err)
	}
	if got := log.latestConfig(); got != 36 {
		t.Fatalf("the latest configuration is at %d, want 36", got)
	}
	for _, r := range [][2]uint64{{36, 37}, {1, 35}} {
		if err := log.DeleteRange(r[0], r[1]); err != nil {
			t.Fatal(err)
		}
		if got := log.latestConfig(); got != 30 {
			t.Errorf("without the entries from %d to %d the latest configuration is at %d, want 30", r[0], r[1], got)
		}
	}
}

// TestRegression_AConfigurationReadWhileItIsTruncated: an old leader reads an entry to send it, while raft deletes
// the entry for a newer leader. Its index is not that of the latest configuration afterwards: every change of the
// membership that named it would be refused.
func TestRegression_AConfigurationReadWhileItIsTruncated(t *testing.T) {
	store := &readWhileDeleted{LogStore: raft.NewInmemStore()}
	log := testLog(store, nil, 1)
	store.read = func(index uint64) {
		if err := log.GetLog(index, new(raft.Log)); err != nil {
			t.Error(err)
		}
	}
	if err := log.StoreLogs([]*raft.Log{
		{Index: 1, Type: raft.LogConfiguration}, {Index: 2, Type: raft.LogConfiguration},
	}); err != nil {
		t.Fatal(err)
	}
	if err := log.DeleteRange(2, 2); err != nil {
		t.Fatal(err)
	}
	if got := log.latestConfig(); got != 1 {
		t.Errorf("the latest configuration is at %d, want 1", got)
	}
}

// readWhileDeleted has each entry read before a deletion of it is on the disk.
type readWhileDeleted struct {
	raft.LogStore
	read func(index uint64)
}

func (s *readWhileDeleted) DeleteRange(first, last uint64) error {
	for i := first; i <= last; i++ {
		s.read(i)
	}
	return s.LogStore.DeleteRange(first, last)
}
