package cluster

import (
	"context"
	"errors"

	"github.com/hashicorp/raft"

	"conclave/fsm"
)

// Changes of membership take turns. A change first does what may be slow: it probes addresses, and waits for members to
// catch up. Then it takes the turn, once, checks its conditions again, and commits. The turn ends only after the commit
// or with the term, so its holder sees committed members that nobody else changes.

// turn is the right to change the members. Only its methods pass such changes to raft.
type turn struct {
	m       *memberManager
	config  uint64 // the index of the current configuration
	changed bool   // a part of the change may have taken effect
}

// commitFunc is the part of a change that runs in its turn.
type commitFunc func(*turn) error

// failWith returns a commitFunc that changes nothing. A refusal waits for the turn too, because it may rest on a member
// that is not committed.
func failWith(err error) commitFunc { return func(*turn) error { return err } }

// inTurn waits for the turn, and runs commit in it.
func (m *memberManager) inTurn(ctx context.Context, commit commitFunc) error {
	select {
	case m.turnTaken <- struct{}{}:
		return m.useTurn(commit)
	case <-ctx.Done():
		return errNotLeader // nothing has changed, so the caller may ask again
	}
}

// ifTurnIsFree is inTurn for the periodic loop, which never waits. It does nothing if the turn is taken, or if the
// configuration index is no longer config.
func (m *memberManager) ifTurnIsFree(config uint64, commit commitFunc) error {
	select {
	case m.turnTaken <- struct{}{}:
	default:
		return nil
	}
	return m.useTurn(func(t *turn) error {
		if t.config != config {
			return nil
		}
		return commit(t)
	})
}

// useTurn runs commit, and frees the turn.
func (m *memberManager) useTurn(commit commitFunc) error {
	defer func() { <-m.turnTaken }()
	t := &turn{m: m, config: m.members.configIndex()}
	if !m.leader.leadsTerm(m.term) {
		return errNotLeader
	}
	err := commit(t)
	if _, unknown := errors.AsType[*UnknownError](err); err != nil && t.changed && !unknown {
		return &UnknownError{"the change was interrupted: " + err.Error()}
	}
	return err
}

// put adds a member, or sets its address or promotes it. Raft refuses an address that another member has, so that one
// gets its server id as a placeholder until it reports a new address. So two members can swap addresses.
func (t *turn) put(s raft.Server) error {
	m := t.m
	if o, taken := memberAt(m.members.configuration().Servers, string(s.Address)); taken && o.ID != s.ID {
		o.Address = raft.ServerAddress(o.ID)
		if err := t.put(o); err != nil {
			return err
		}
	}
	if s.Suffrage == raft.Voter {
		return t.await(m.raft.AddVoter(s.ID, s.Address, t.config, m.deadline))
	}
	return t.await(m.raft.AddNonvoter(s.ID, s.Address, t.config, m.deadline))
}

func (t *turn) remove(s raft.Server) error {
	return t.await(t.m.raft.RemoveServer(s.ID, t.config, t.m.deadline))
}

func (t *turn) demote(ctx context.Context, s raft.Server) error {
	t.changed = s.Suffrage != raft.Voter // the mark alone makes it a replica
	if err := t.markReplica(ctx, nodeOf(s.ID), true); err != nil {
		return err
	}
	return t.await(t.m.raft.DemoteVoter(s.ID, t.config, t.m.deadline))
}

// markReplica logs whether a node must stay a non-voter, and returns when that is applied. Call it before the node
// becomes a non-voter: if this leader dies, the next one may promote the node. The mark means nothing for a voter.
func (t *turn) markReplica(ctx context.Context, node string, replica bool) error {
	mark := fsm.Control{Kind: fsm.ControlReplica, Node: node, Off: !replica}
	return t.apply(ctx, mark, func() bool { return t.m.machine.View().Replica(node) == replica })
}

// forget deletes the registration and the mark of a node that is no member.
func (t *turn) forget(ctx context.Context, node string) error {
	return t.apply(ctx, fsm.Control{Kind: fsm.ControlForget, Node: node}, func() bool {
		_, registered := t.m.machine.View().Node(node)
		return !registered
	})
}

// apply logs a command of the leader, and waits until the state shows it.
func (t *turn) apply(ctx context.Context, c fsm.Control, applied func() bool) error {
	t.m.actions.queueControl(c)
	if t.m.actions.await(ctx, applied) != nil || !applied() {
		return errNotLeader
	}
	return nil
}

// await waits until raft has committed a configuration.
func (t *turn) await(future raft.IndexFuture) error {
	switch err := future.Error(); {
	case err == nil:
		t.config, t.changed = future.Index(), true
		return nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrEnqueueTimeout):
		return errNotLeader
	case errors.Is(err, raft.ErrLeadershipLost), errors.Is(err, raft.ErrRaftShutdown):
		return &UnknownError{"leadership was lost meanwhile"}
	default: // raft refuses the change for the current configuration
		return refuse(fsm.CodeConflict, "%v", err)
	}
}
