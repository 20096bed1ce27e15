package consensus

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"conclave/fsm"

	"github.com/hashicorp/raft"
)

// durableMachine is the state machine as raft sees it. It applies only entries that are on this node's disk.
type durableMachine struct {
	*fsm.Machine // not raft.FSM, which would leave ApplyBatch out
	log          *raftLog
	committed    func(index, term uint64) // called before the entries are applied
	restores     *atomic.Uint64           // how many snapshots were restored
	mayPause     func() bool              // see pacedSink
}

var _ raft.BatchingFSM = durableMachine{}

// Apply implements raft.FSM.
func (m durableMachine) Apply(l *raft.Log) any { return m.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch waits until the entries are on the disk. If they cannot be written, it applies nothing: the node stops.
func (m durableMachine) ApplyBatch(logs []*raft.Log) []any {
	last := logs[len(logs)-1]
	if !skipDiskWait && !m.log.awaitDurable(last.Index) {
		return make([]any, len(logs))
	}
	m.committed(last.Index, last.Term)
	return m.Machine.ApplyBatch(logs)
}

// Snapshot implements raft.FSM. It fails after a write has failed: then raft counts entries as applied that the state
// lacks.
func (m durableMachine) Snapshot() (raft.FSMSnapshot, error) {
	if err := m.log.err(); err != nil {
		return nil, err
	}
	taken, err := m.Machine.Snapshot()
	if err != nil {
		return nil, err
	}
	return &ownSnapshot{taken, m.restores, m.restores.Load(), m.mayPause}, nil
}

// Restore implements raft.FSM.
func (m durableMachine) Restore(source io.ReadCloser) error {
	m.restores.Add(1)
	return m.Machine.Restore(source)
}

// committed is called before entries are applied.
func (r *Raft) committed(index, term uint64) {
	if r.cfg.Applying != nil {
		r.cfg.Applying()
	}
	r.transport.committed(index, term)
}

// published is called after entries were applied, or a snapshot was restored.
func (r *Raft) published(p *fsm.Published) {
	if p.Restored {
		if err := r.restored(p.Index); err != nil {
			r.cfg.Fatal(err)
		}
	}
	r.transport.published(p.Index)
}

// restored brings the log in line with the snapshot that raft has just restored: one that the leader
// has sent, or the one that the node starts from. index is that of the restored state.
//
// When the leader sends a snapshot, raft keeps the log entries that it covers. They may never have been
// committed: an old leader has such entries. If this node led later, it would send them to a node that
// joins, which would apply them. The Raft paper (section 7) says which entries are right: if the log has the
// snapshot's last entry, with its term, then it agrees with the snapshot up to there. Otherwise the entries
// up to the snapshot are deleted. Those after it stay: raft has noted the last one, and deletes them itself
// when a leader sends others.
//
// The snapshot is on the disk by now. If the node dies before the entries are deleted, its next start
// deletes them.
//
// Raft calls it while none of its goroutines writes to the log.
func (r *Raft) restored(index uint64) error {
	metas, err := r.cfg.Snapshots.List()
	if err != nil {
		return fmt.Errorf("list the snapshots: %w", err)
	}
	// Raft does not say which one it restored. The state's index may be a little lower than the snapshot's, as
	// the state does not count all kinds of log entries. The list begins with the newest.
	var snapshot *raft.SnapshotMeta
	for _, meta := range metas {
		if meta.Index >= index {
			snapshot = meta
		}
	}
	if snapshot == nil {
		return fmt.Errorf("no snapshot has the restored state of log entry %d", index)
	}
	var last raft.Log
	err = r.log.GetLog(snapshot.Index, &last)
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		return fmt.Errorf("read log entry %d: %w", snapshot.Index, err)
	}
	if err != nil || last.Term != snapshot.Term {
		first, err := r.log.FirstIndex()
		if err == nil && first > 0 && first <= snapshot.Index {
			err = r.log.DeleteRange(first, snapshot.Index)
		}
		if err != nil {
			return fmt.Errorf("delete the log up to the snapshot of entry %d: %w", snapshot.Index, err)
		}
	}
	r.log.restored(snapshot)
	r.transport.published(snapshot.Index)
	return nil
}

// errReplaced ends a snapshot that this node takes.
var errReplaced = errors.New("the leader has sent a newer snapshot meanwhile")

// ownSnapshot is a snapshot that this node takes. It fails if another was restored before it is written:
// raft would take the older one for its newest, and as a leader not find the entry that precedes its log.
type ownSnapshot struct {
	raft.FSMSnapshot
	restores *atomic.Uint64 // how many snapshots were restored
	before   uint64         // its value when this one was begun
	mayPause func() bool
}

// Persist implements raft.FSMSnapshot.
func (s *ownSnapshot) Persist(sink raft.SnapshotSink) error {
	replaced := func() bool { return s.restores.Load() != s.before }
	mayPause := func() bool { return s.mayPause() && !replaced() } // or else two states would stay in memory
	err := s.FSMSnapshot.Persist(&pacedSink{SnapshotSink: sink, mayPause: mayPause, resumed: time.Now()})
	if err == nil && replaced() {
		err = errReplaced
	}
	return err
}
