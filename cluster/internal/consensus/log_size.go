package consensus

import (
	"math"
	"slices"

	"github.com/hashicorp/raft"
)

// sizeLimit limits the log in bytes. Raft itself counts entries, and an entry may have megabytes: after a number of
// entries it takes a snapshot, and it keeps a number of them behind the snapshot for nodes that lag.
//
// Here a snapshot is also due when more than max bytes were written since the last one (Raft.BoundLog). Of the entries
// that a snapshot covers, max bytes are kept. If a node is being sent a snapshot, the entries that it needs next are
// kept too, up to maxBehind times as many bytes, however many entries those are. A node that needs more is sent
// another snapshot.
//
// It is a part of raftLog, whose mutex guards it.
type sizeLimit struct {
	max       int64
	trailing  uint64                      // the most entries that are kept behind a snapshot, unless a receiver needs them
	covered   uint64                      // index at which the newest snapshot ends
	due       chan struct{}               // holds one: a snapshot is due
	written   int64                       // bytes since the last snapshot
	floor     uint64                      // the entries up to this index are not kept behind a snapshot
	dropping  bool                        // no snapshot has dropped those entries yet
	receivers map[raft.ServerID]*receiver // nodes that are being sent a snapshot
}

// receiver is a node that is being sent a snapshot, or has just received one.
type receiver struct {
	end  uint64 // index of the snapshot's last entry
	done bool   // it has the snapshot, and gets the entries after it
}

const maxBehind = 4

func newSizeLimit(max int64) sizeLimit {
	return sizeLimit{
		max: max, trailing: math.MaxUint64, due: make(chan struct{}, 1), receivers: make(map[raft.ServerID]*receiver),
	}
}

// count counts written bytes, and says that a snapshot is due if there are too many.
func (s *sizeLimit) count(bytes int) {
	if s.written += int64(bytes); s.written > s.max {
		s.askForSnapshot()
	}
}

func (s *sizeLimit) askForSnapshot() {
	select {
	case s.due <- struct{}{}:
	default:
	}
}

// recount counts the bytes after a snapshot, which may be the one that was due. The caller holds mu.
func (l *raftLog) recount(covered uint64) {
	l.covered, l.written = max(l.covered, covered), 0
	select {
	case <-l.due:
	default:
	}
	for _, e := range l.entries[l.after(l.covered):] {
		l.count(int(e.bytes))
	}
	l.dropping = l.floor > l.covered
	if l.dropping {
		l.askForSnapshot()
	}
}

// isDue reports whether the log needs a snapshot without delay.
func (l *raftLog) isDue() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.written > l.max || l.dropping
}

// snapshotIndex returns the index at which the newest snapshot ends, 0 if there is none.
func (l *raftLog) snapshotIndex() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.covered
}

// sinceSnapshot returns how much was written after the newest snapshot.
func (l *raftLog) sinceSnapshot() (entries uint64, bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return uint64(len(l.entries) - l.after(l.covered)), l.written
}

// dropUpTo says that a snapshot is due, and that the entries up to an applied index are not kept behind it.
func (l *raftLog) dropUpTo(index uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.floor, l.dropping = index, true
	l.askForSnapshot()
}

// noteSnapshot notes that a new snapshot ends at an index. It returns how many of the last entries raft may keep.
func (l *raftLog) noteSnapshot(index uint64) (trailing uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	needed := index + 1 // the first entry that raft reads for a receiver, the last of its snapshot
	for id, r := range l.receivers {
		needed = min(needed, r.end)
		if r.done { // it has had the time since the last snapshot to catch up
			delete(l.receivers, id)
		}
	}
	l.recount(index)
	if len(l.entries) == 0 {
		return 0
	}
	last, kept := l.entries[len(l.entries)-1].index, int64(0)
	for _, e := range slices.Backward(l.entries[:l.after(index)]) {
		kept += int64(e.bytes)
		enough := kept > l.max || last-e.index >= l.trailing
		if e.index <= l.floor || enough && e.index < needed || kept > maxBehind*l.max {
			return last - e.index
		}
	}
	return last
}

// sends notes that a node is being sent a snapshot, which ends at an index. Call done when it has been sent.
func (l *raftLog) sends(id raft.ServerID, end uint64) (done func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := &receiver{end: end}
	l.receivers[id] = r
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		r.done = true
	}
}

// isSending reports whether a snapshot is on its way to a node.
func (l *raftLog) isSending(id raft.ServerID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.receivers[id]
	return r != nil && !r.done
}
