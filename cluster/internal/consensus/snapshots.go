package consensus

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// observedSnapshots calls taken after each snapshot, so that raft keeps fewer entries if they are large.
type observedSnapshots struct {
	raft.SnapshotStore
	taken   func(index uint64)
	damaged *atomic.Value // see Raft.damaged
}

// Open notes damage, so that the snapshot is written again. Raft logs the error, and retries.
func (s observedSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, state, err := s.SnapshotStore.Open(id)
	if isDamage(err) {
		s.damaged.Store(id)
	}
	return meta, state, err
}

func (s observedSnapshots) Create(
	v raft.SnapshotVersion, index, term uint64, c raft.Configuration, configIndex uint64, t raft.Transport,
) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(v, index, term, c, configIndex, t)
	if err != nil {
		return nil, err
	}
	return limitedSink{sink, sync.OnceFunc(func() { s.taken(index) })}, nil
}

type limitedSink struct {
	raft.SnapshotSink
	taken func()
}

// Close is called, maybe twice, before raft deletes what the snapshot covers.
func (s limitedSink) Close() error {
	err := s.SnapshotSink.Close()
	if err == nil {
		s.taken()
	}
	return err
}

// snapshotTaken tells raft how much of its log to keep behind a snapshot.
func (r *Raft) snapshotTaken(index uint64) {
	running := r.transport.raft.Load()
	if running == nil {
		return // raft has not started yet; the next snapshot sets the limit
	}
	c := running.ReloadableConfig()
	c.TrailingLogs = r.log.noteSnapshot(index)
	if err := running.ReloadConfig(c); err != nil {
		r.cfg.Logger.Error("limit the raft log", "error", err)
	}
}

// restoreNewest gives the machine the newest snapshot, if there is one. Raft would do that too, but it would have the
// file verified a second time, and silently take an older snapshot if this one cannot be read.
func (r *Raft) restoreNewest() error {
	metas, err := r.cfg.Snapshots.List()
	if err != nil || len(metas) == 0 {
		return err
	}
	id := metas[0].ID
	var state io.ReadCloser
	if s, ok := r.cfg.Snapshots.(verifiedSnapshots); ok {
		state, err = s.OpenAtStart(id)
	} else {
		_, state, err = r.cfg.Snapshots.Open(id)
	}
	if err == nil {
		err = r.cfg.Machine.Restore(state)
	}
	if err != nil {
		return fmt.Errorf("restore the snapshot %s: %w", id, err)
	}
	r.startedFrom = metas[0]
	r.cfg.Logger.Info("restored from snapshot", "id", id, "bytes", metas[0].Size)
	return nil
}

// verifiedSnapshots is a store that has verified its snapshots when it was opened.
type verifiedSnapshots interface {
	OpenAtStart(id string) (io.ReadCloser, error)
}

// continuedSnapshots keeps raft from starting after any snapshot but the one that restoreNewest has loaded. Raft lists
// the snapshots itself when it starts, and takes the newest for the machine's state. It compares ids, because a state's
// index may trail that of its snapshot.
type continuedSnapshots struct {
	raft.SnapshotStore
	loaded  *raft.SnapshotMeta // nil if there was none
	started atomic.Bool        // raft has made that first call of List
}

func (s *continuedSnapshots) List() ([]*raft.SnapshotMeta, error) {
	metas, err := s.SnapshotStore.List()
	if s.started.Swap(true) || err != nil {
		return metas, err
	}
	loaded, newest := "none", "none"
	if s.loaded != nil {
		loaded = s.loaded.ID
	}
	if len(metas) > 0 {
		newest = metas[0].ID
	}
	if newest != loaded {
		return nil, fmt.Errorf("the newest snapshot has changed during the start, from %s to %s", loaded, newest)
	}
	return metas, nil
}
