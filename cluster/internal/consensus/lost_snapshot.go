package consensus

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// A node cannot restart without its newest snapshot, and a leader cannot bring a new member up to date. While the node
// runs, it has the state in memory, so it replaces a snapshot that is deleted or damaged. Stopping would lose the data
// of a single server, or the quorum of a cluster in which a disk is being replaced.

// guardSnapshot looks for the newest snapshot once in each timeout, and a last time at Close.
func (r *Raft) guardSnapshot() {
	defer close(r.guarded)
	pause := r.cfg.Timeout
	for last := false; !last; {
		select {
		case <-r.closing.Done():
			last = true
			r.verifyOnlyCopy()
		case <-time.After(pause):
		}
		if !r.snapshotIsLost() {
			pause = r.cfg.Timeout
			continue
		}
		r.cfg.Logger.Error("the newest snapshot is missing or damaged: writing it again from memory")
		r.snapshotIf(r.snapshotIsLost)
		pause = min(2*pause, r.round()) // the disk may be full
	}
}

// verifyOnlyCopy reads the newest snapshot of a single server, and notes damage. That server never sends it, so it
// would find the damage only at its next start, when no copy of the state is left.
func (r *Raft) verifyOnlyCopy() {
	metas, _ := r.cfg.Snapshots.List() // snapshotIsLost handles the error
	if len(metas) == 0 || len(r.GetConfiguration().Configuration().Servers) != 1 {
		return
	}
	_, state, err := r.cfg.Snapshots.Open(metas[0].ID)
	if err == nil {
		_ = state.Close() // it was only read
	} else if isDamage(err) {
		r.damaged.Store(metas[0].ID)
	}
}

// rewriteStartSnapshot writes the snapshot from which the node has started. Raft takes none until it has applied an
// entry, which needs a quorum.
func (r *Raft) rewriteStartSnapshot() error {
	meta, view := r.startedFrom, r.cfg.Machine.View()
	// If raft has still applied nothing after the view was read, the view is the state of that snapshot.
	if err := r.Snapshot().Error(); meta == nil || !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return err
	}
	sink, err := r.cfg.Snapshots.Create(
		meta.Version, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, r.transport)
	if err != nil {
		return err
	}
	if err := view.WriteRaftSnapshot(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// snapshotIsLost reports whether the store lacks the snapshot on which the log relies.
func (r *Raft) snapshotIsLost() bool {
	covered := r.log.snapshotIndex()
	if covered == 0 {
		return false
	}
	metas, err := r.cfg.Snapshots.List()
	return err != nil || len(metas) == 0 || metas[0].Index < covered || r.damaged.Load() == metas[0].ID
}
