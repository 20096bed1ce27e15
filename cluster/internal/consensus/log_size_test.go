package consensus

import (
	"testing"

	"github.com/hashicorp/raft"
)

// fill writes entries of 100 bytes.
func fill(t *testing.T, s *raftLog, first, last uint64) {
	t.Helper()
	for i := first; i <= last; i++ {
		if err := s.StoreLog(&raft.Log{Index: i, Data: make([]byte, 100)}); err != nil {
			t.Fatal(err)
		}
	}
}

func isDue(s *raftLog) bool {
	select {
	case <-s.due:
		return true
	default:
		return false
	}
}

// Raft deletes the entries from 0 on if the log was empty when it looked. If an entry was written since, the process
// ended.
func TestRegression_ALogThatWasEmptyIsCompacted(t *testing.T) {
	log := testLog(raft.NewInmemStore(), nil, 0)
	for i := range uint64(2) {
		if err := log.StoreLog(&raft.Log{Index: 109 + i}); err != nil {
			t.Fatal(err)
		}
	}
	if err := log.DeleteRange(0, 108); err != nil || len(log.entries) != 2 {
		t.Errorf("it has %d entries, want 2: %v", len(log.entries), err)
	}
}

func TestLogSize_KeepsAsManyBytesAsAreWrittenBetweenSnapshots(t *testing.T) {
	store := raft.NewInmemStore()
	s := testLog(store, nil, 0)
	fill(t, s, 1, 10)
	if isDue(s) {
		t.Error("a snapshot is due after 1,000 bytes, not more")
	}
	fill(t, s, 11, 30)
	if !isDue(s) {
		t.Error("no snapshot is due after 3,000 bytes")
	}
	if got := s.noteSnapshot(25); got != 15 { // 16 to 25, and 26 to 30
		t.Errorf("%d entries are kept", got)
	}
	if err := s.DeleteRange(1, 15); err != nil {
		t.Fatal(err)
	}
	fill(t, s, 31, 35)
	if isDue(s) {
		t.Error("a snapshot is due 1,000 bytes after the last one")
	}
	if s = testLog(store, nil, 24); !isDue(s) {
		t.Error("after a restart no snapshot is due for 1,100 bytes")
	}
	if got := s.noteSnapshot(35); got != 10 {
		t.Errorf("%d entries are kept after a restart", got)
	}
}

// A node that is sent a snapshot lacks what is written meanwhile. Without that it would be
// sent a snapshot again and again.
func TestLogSize_KeepsWhatANodeNeedsAfterItsSnapshot(t *testing.T) {
	s := testLog(raft.NewInmemStore(), nil, 0)
	fill(t, s, 1, 30)
	done := s.sends("b.2", 5)
	if got := s.noteSnapshot(30); got != 26 { // from 5 on
		t.Errorf("%d entries are kept while a node is sent a snapshot that ends at 5", got)
	}
	fill(t, s, 31, 100)
	if got := s.noteSnapshot(100); got != 40 {
		t.Errorf("%d entries are kept, not 4,000 bytes", got)
	}
	done()
	if got := s.noteSnapshot(100); got != 40 {
		t.Errorf("%d entries are kept just after it got the snapshot", got)
	}
	if got := s.noteSnapshot(100); got != 10 {
		t.Errorf("%d entries are kept later", got)
	}
}

// raft's store in memory takes first-1 for its new last index, which wraps around if first is 0.
func TestRegression_AnEmptyLogStaysEmptyWhenCompacted(t *testing.T) {
	log := testLog(raft.NewInmemStore(), nil, 0)
	if err := log.DeleteRange(0, 108); err != nil {
		t.Fatal(err)
	}
	if last, err := log.LastIndex(); last != 0 || err != nil {
		t.Errorf("it ends at %d, want 0: %v", last, err)
	}
}

func TestRegression_WritesDuringASnapshotDoNotAskForAnother(t *testing.T) {
	s := testLog(raft.NewInmemStore(), nil, 0)
	fill(t, s, 1, 11)
	if !isDue(s) || !s.isDue() {
		t.Fatal("no snapshot is due")
	}
	fill(t, s, 12, 13)
	s.noteSnapshot(11)
	if isDue(s) || s.isDue() {
		t.Error("a snapshot is due 200 bytes after the last one")
	}
}

// The snapshot that a node is sent may be far more than TrailingLogs entries old.
func TestLogSize_KeepsAnyNumberOfEntriesForAReceiver(t *testing.T) {
	s := testLog(raft.NewInmemStore(), nil, 0)
	s.trailing = 3
	fill(t, s, 1, 30)
	s.sends("b.2", 5)()
	for _, want := range []uint64{26, 3} {
		var got uint64
		store := observedSnapshots{raft.NewDiscardSnapshotStore(), func(index uint64) { got = s.noteSnapshot(index) }, nil}
		sink, err := store.Create(1, 30, 1, raft.Configuration{}, 1, nil)
		if err != nil || sink.Close() != nil {
			t.Fatal("cannot write a snapshot:", err)
		}
		if err := sink.Close(); err != nil || got != want { // both the machine and raft close it
			t.Errorf("%d entries are kept, want %d: %v", got, want, err)
		}
	}
}
