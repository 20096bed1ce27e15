package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"conclave/fsm"
)

// How a leader transfers leadership on purpose. It stops proposing entries, waits until its successor has the whole
// log, and asks it to stand for election.
//
// Raft's own LeadershipTransfer is not used: in v1.7.3 it may never end. After one transfer has timed out, its
// request may still occupy the only place in the follower's queue (triggerDeferErrorCh). The next transfer waits for
// that place, even if nothing is replicated to the follower any more. Until it ends, also in later terms, the node
// refuses every write when it leads. hashicorp/raft#696 describes another such case.
//
// Here, writes go on when a transfer has failed. Each wait ends with its context, its timeout or the term.

// transfer transfers leadership to a voter; if to is the zero Server, to the best follower. It returns nil when the
// term is over, for whatever reason.
func (l *leadership) transfer(ctx context.Context, to raft.Server) error {
	switch v := l.health.of(to.ID); {
	case to.ID == "":
		best, ok := l.bestFollower()
		if !ok {
			return refuse(fsm.CodeConflict, "no other voter is alive")
		}
		to = best
	case to.ID == l.self.ServerID():
		return l.confirmLeading(ctx)
	case to.Suffrage != raft.Voter:
		return refuse(fsm.CodeConflict, "%s is not a voter", nodeOf(to.ID))
	case !v.Responds():
		return refuse(fsm.CodeConflict, "%s is not alive", nodeOf(to.ID))
	case !v.Healthy():
		return refuse(fsm.CodeConflict, "%s is unhealthy: %s", nodeOf(to.ID), v.Reason)
	}
	return l.transferTo(ctx, to, false)
}

// transferTo is like transfer, but does not check the successor. lossy says that a large entry may never reach it. Then
// it is asked to stand after a short wait, even without the whole log.
func (l *leadership) transferTo(ctx context.Context, to raft.Server, lossy bool) error {
	if !l.transferring.CompareAndSwap(false, true) {
		return errNotLeader // another transfer is under way: the caller asks again
	}
	defer func() {
		l.transferring.Store(false)
		l.wake.send()
	}()
	ctx, cancel := context.WithTimeout(ctx, 2*l.timeout)
	defer cancel()
	if err := l.handOver(ctx, to, lossy); err != nil && l.leader.leadsTerm(l.term) {
		return &UnknownError{"transfer: " + err.Error()}
	}
	return nil
}

// handOver returns nil when the term is over. If ctx ends first, the error says what it waited for.
func (l *leadership) handOver(ctx context.Context, to raft.Server, lossy bool) error {
	// With every slot taken, no entry is in flight. While this node is sick, the entries in flight may not end; then it
	// is enough that they have reached the log.
	look := time.NewTicker(l.timeout / 20)
	defer look.Stop()
	for taken := 0; taken < cap(l.entrySlots); {
		select {
		case l.entrySlots <- struct{}{}:
			taken++
			defer func() { <-l.entrySlots }()
		case <-look.C:
			if !l.health.of(l.self.ServerID()).Healthy() {
				taken = cap(l.entrySlots)
			}
		case <-l.ctx.Done():
			return nil
		case <-ctx.Done():
			return fmt.Errorf("entries in flight have no majority yet: %w", ctx.Err())
		}
	}
	has := func() bool { return l.raft.Match(to.ID, l.term) >= l.raft.LastIndex() }
	began := time.Now()
	if err := l.await(ctx, func() bool { return has() || lossy && time.Since(began) > l.timeout/4 }); err != nil {
		return fmt.Errorf("%s does not have the whole log: %w", nodeOf(to.ID), err)
	}
	if !l.leader.leadsTerm(l.term) {
		return nil
	}
	if err := l.raft.HandOver(ctx, to); err != nil {
		return fmt.Errorf("ask %s to stand for election: %w", nodeOf(to.ID), err)
	}
	if err := l.await(ctx, func() bool { return false }); err != nil {
		return fmt.Errorf("%s was not elected: %w", nodeOf(to.ID), err)
	}
	return nil
}

// await polls until a condition holds or the term is over.
func (l *leadership) await(ctx context.Context, holds func() bool) error {
	look := time.NewTicker(l.timeout / 200)
	defer look.Stop()
	for !holds() && l.leader.leadsTerm(l.term) {
		select {
		case <-look.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// bestFollower returns the voter that is best placed to lead next.
func (l *leadership) bestFollower() (raft.Server, bool) {
	v, ok := l.health.all().Successor(string(l.self.ServerID()))
	if !ok {
		return raft.Server{}, false
	}
	return l.members.byID(raft.ServerID(v.ID))
}
