package consensus

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// When a node takes a snapshot. All nodes have the same log, so their snapshots are due together, and with raft's own
// timer a majority would often be slow at the same time. Here the voters take turns by their wall clocks, which needs
// no messages; if the clocks disagree, snapshots merely overlap. A snapshot that is taken in turn is also paced. One
// that bounds the log waits for nothing.

const (
	// Above thresholdBytes, SnapshotThreshold grows in proportion to the size of the last snapshot.
	thresholdBytes = 256 << 20

	// largeRound is the shortest round of turns for every thresholdBytes of a snapshot, so that each ends within its turn.
	largeRound = 45 * time.Second

	// After paceBytes, a paced snapshot pauses for paceFactor times as long as they have taken, but at most maxPause.
	paceBytes  = 256 << 10
	paceFactor = 3
	maxPause   = 4 * time.Millisecond
)

// BoundLog takes a snapshot whenever the log has become too large, until done is closed. Start runs it.
func (r *Raft) BoundLog(done <-chan struct{}) {
	for {
		select {
		case <-done:
			return
		case <-r.log.due:
		}
		r.snapshotIf(r.log.isDue)
		select { // the state machine may lag behind the log, and then the snapshot covers less
		case <-done:
			return
		case <-time.After(r.cfg.Timeout):
		}
	}
}

// takeTurns takes a snapshot in each of this node's turns in which one is wanted, until Close.
// restored is the index of the state that the node has started with.
func (r *Raft) takeTurns(restored uint64) {
	for {
		servers := r.GetConfiguration().Configuration().Servers
		select {
		case <-r.closing.Done():
			return
		case <-time.After(untilTurn(time.Now(), r.round(), r.transport.self, servers)):
		}
		if r.cfg.Machine.View().Index() > restored { // raft logs an error if nothing was applied yet
			r.snapshotIf(r.wantsSnapshot)
		}
	}
}

// round returns the time between two turns of a node. It grows in large steps, so that the nodes agree on it.
func (r *Raft) round() time.Duration {
	return max(r.cfg.SnapshotInterval*3/2, time.Duration(r.snapshotSize()/thresholdBytes)*largeRound)
}

// snapshotSize returns the bytes of the newest snapshot, 0 if there is none or that is not known.
func (r *Raft) snapshotSize() int64 {
	metas, err := r.cfg.Snapshots.List()
	if err != nil || len(metas) == 0 {
		return 0
	}
	return metas[0].Size
}

// untilTurn returns how long a node has to wait for its next turn. The turns of the voters are spread evenly over a
// round. No write waits for the other nodes, so they go with the first voter.
func untilTurn(now time.Time, round time.Duration, self raft.ServerID, servers []raft.Server) time.Duration {
	rank, voters := voterRank(self, servers)
	turn := now.Truncate(round).Add(round * time.Duration(max(0, rank)) / time.Duration(max(1, voters)))
	if !turn.After(now) {
		turn = turn.Add(round)
	}
	return turn.Sub(now)
}

// wantsSnapshot reports whether the log has enough new entries, or will soon be too large.
func (r *Raft) wantsSnapshot() bool {
	entries, bytes := r.log.sinceSnapshot()
	entries = entries * thresholdBytes / uint64(max(r.snapshotSize(), thresholdBytes))
	return entries >= r.cfg.SnapshotThreshold || bytes > r.cfg.SnapshotBytes/4*3
}

// snapshotIf takes a snapshot, if one is still wanted when the one in progress has ended.
func (r *Raft) snapshotIf(wanted func() bool) {
	r.snapshotting <- struct{}{}
	defer func() { <-r.snapshotting }()
	if !wanted() {
		return
	}
	err := r.Snapshot().Error()
	if errors.Is(err, raft.ErrNothingNewToSnapshot) && r.snapshotIsLost() {
		err = r.rewriteStartSnapshot()
	}
	if err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) && r.closing.Err() == nil {
		r.cfg.Logger.Warn("take a snapshot", "error", err)
	}
}

// mayPause reports whether the snapshot in progress has time.
func (r *Raft) mayPause() bool { return !r.log.isDue() && r.closing.Err() == nil }

// pacedSink leaves the CPU and the disk to requests for most of the time.
type pacedSink struct {
	raft.SnapshotSink
	mayPause func() bool
	resumed  time.Time // when the last pause ended
	written  int       // bytes since then
}

func (s *pacedSink) Write(b []byte) (int, error) {
	s.written += len(b)
	if s.written > paceBytes && s.mayPause() {
		time.Sleep(min(paceFactor*time.Since(s.resumed), maxPause))
		s.resumed, s.written = time.Now(), len(b)
	}
	return s.SnapshotSink.Write(b)
}
