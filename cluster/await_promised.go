package cluster

import (
	"context"

	"github.com/hashicorp/raft"
)

// awaitAcknowledged waits until this leader's state has all that any node has acknowledged up to this term.
func (l *leadership) awaitAcknowledged(ctx context.Context) error {
	return l.awaitPromised(ctx, l.acknowledgedIndex())
}

// awaitPromised waits until this leader's state has all that was acknowledged when acknowledgedIndex returned index.
//
// A promised entry is normally committed within a round trip. While the followers' disks stall it is not, and no lease
// could be renewed. But then they have not acknowledged it either, which the ends of their logs show.
func (l *leadership) awaitPromised(ctx context.Context, index uint64) error {
	for ctx.Err() == nil && l.ctx.Err() == nil {
		usual, cancel := context.WithTimeout(ctx, l.n.timeout/20+2*l.n.roundTrip())
		err := l.n.indexes.waitUnless(usual, l.ctx.Done(), index)
		cancel()
		if !l.n.leadsTerm(l.term) {
			break
		}
		if err == nil {
			return nil
		}
		if written, ok := l.writtenByFollowers(ctx); ok {
			index = min(index, written)
		}
	}
	return errNotLeader
}

// writtenByFollowers returns an index that covers all that was acknowledged before the call, if every voter tells the
// end of its log in time.
//
// An acknowledged entry is either at or below this leader's commit index, or a voter has accepted a promise of it. That
// voter keeps it in its log, also over a restart, so its answer covers the entry. The voters of earlier configurations
// need not be asked if this one is committed: what they were promised precedes it in the log.
func (l *leadership) writtenByFollowers(ctx context.Context) (index uint64, ok bool) {
	n := l.n
	ctx, cancel := context.WithTimeout(ctx, n.timeout/20+4*n.roundTrip())
	defer cancel()
	for _, server := range n.configuration().Servers {
		if server.Suffrage != raft.Voter || server.ID == n.self.ServerID() {
			continue
		}
		var answer roundMessage
		ok = n.raft.IsMajorityWith(server.ID, l.term) && // so the configuration is committed
			n.ask(ctx, server.ID, methodRound, roundMessage{Term: l.term}, &answer) == nil &&
			answer.Term == l.term && answer.LogLast > 0
		if !ok {
			return 0, false
		}
		if answer.LogLast > l.barrier { // see readIndex
			index = max(index, answer.LogLast)
		}
	}
	return max(index, l.readIndex()), ok
}
