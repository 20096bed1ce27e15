package consensus

import "time"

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

// snapshotIsLost reports whether the store lacks the snapshot on which the log relies.
func (r *Raft) snapshotIsLost() bool {
	covered := r.log.snapshotIndex()
	if covered == 0 {
		return false
	}
	metas, err := r.cfg.Snapshots.List()
	return err != nil || len(metas) == 0 || metas[0].Index < covered || r.damaged.Load() == metas[0].ID
}
