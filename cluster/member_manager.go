package cluster

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/consensus"
	"conclave/fsm"
)

// memberManager changes the members while this node leads, and is dropped with the term. It has no goroutine. The
// method change handles requests, and leadership.watchNodes calls removeReplaced, forgetRemoved and reconcile once in
// each timeout.
//
//	membership.go    requests; promotions and new addresses
//	member_turn.go   one change at a time, and its commit
//	admission.go     which nodes may join, and under which name
//	remove_voter.go  removals that keep the quorum
//	twin.go          clones of a member's disk
type memberManager struct {
	*env
	machine *fsm.Machine
	raft    *consensus.Raft
	channel Channel
	members *memberList
	leader  *leaderWatch
	health  termHealth
	actions leaderActions

	term  uint64
	start time.Time       // of the term
	ctx   context.Context // ends with the term; it hides that of env

	turnTaken chan struct{}                  // holds one during a turn
	checks    map[raft.ServerID]memberChecks // used by reconcile alone

	mu        sync.Mutex
	newcomers []newcomer
}

// leaderActions is what a memberManager needs from its leadership.
type leaderActions interface {
	queueControl(fsm.Control)
	requestEntry() uint64
	await(ctx context.Context, holds func() bool) error
	confirmLeading(context.Context) error
	transfer(ctx context.Context, to raft.Server) error
	finishUpgrade(ctx context.Context, rules int) error
}

func newMemberManager(l *leadership) *memberManager {
	return &memberManager{
		env: l.env, machine: l.machine, raft: l.raft, channel: l.channel, members: l.members, leader: l.leader,
		health: l.health, actions: l, term: l.term, start: l.start, ctx: l.ctx,
		turnTaken: make(chan struct{}, 1), checks: map[raft.ServerID]memberChecks{},
	}
}
