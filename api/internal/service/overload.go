package service

import (
	"slices"
	"time"

	"conclave/api/internal/limit"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/admission"
)

// gateOf is cluster.Node.WriteGate. A Node without that method admits all writes.
func gateOf(node Node) *admission.Gate {
	if n, ok := node.(interface{ WriteGate() *admission.Gate }); ok {
		return n.WriteGate()
	}
	return new(admission.Gate)
}

// PauseFor returns 0 if the node has time for a write to a room. Otherwise the caller must refuse the write, and tell its
// client to wait so long.
func (s *Service) PauseFor(room string) time.Duration {
	if !s.gate.Alert() {
		return 0
	}
	pause := s.gate.Admit(time.Now(), s.node.View().TenantOf(room), room, s.limits.Throttle.LacksTime())
	if pause > 0 {
		s.limits.NoteRefusedWrite()
	}
	return pause
}

// DroppedConnections lets the node report to the leader that it is busy.
func (s *Service) DroppedConnections(now time.Time) { s.gate.NoteStarved(now) }

// manySockets take more than a second of a core to reconnect.
const manySockets = 1000

// NoteStrain lets a node that keeps lacking CPU time report that it is busy before it refuses anything, if it has many
// sockets. Otherwise a garbage collection could make it send them all to nodes that have no time either.
func (s *Service) NoteStrain(sockets *limit.Places) {
	if taken, _ := sockets.Count(); taken >= manySockets {
		s.gate.NoteStarved(time.Now())
	}
}

// shed refuses a command that the node has no time for.
func (s *Service) shed(c *fsm.Command, a Arrival) *wire.Error {
	if a.HasTime || !s.gate.Alert() || !s.mayShed(c, a) {
		return nil
	}
	if pause := s.PauseFor(c.Room); pause > 0 {
		return limit.Overload(pause)
	}
	return nil
}

// mayShed reports whether a refusal would only delay a command. Clients reconnect after a refused repeat, and the
// commands that keep or end a peer or a lock must not wait.
func (s *Service) mayShed(c *fsm.Command, a Arrival) bool {
	v := s.node.View()
	session := v.Session(c.Room)
	switch {
	case a.Repeat, releasesLock(c), v.RemembersKey(c), session != nil && continuesLock(session, c):
		return false
	case c.Kind == fsm.CommandTxn, c.Kind == fsm.CommandAcquire, c.Kind == fsm.CommandSetPeer:
		return true
	}
	return c.Kind == fsm.CommandOpen
}

// continuesLock reports whether a command is a transaction that releases a held lock, or a further acquire over HTTP,
// which keeps its owner's place in the queue or learns of its grant.
func continuesLock(session *fsm.Session, c *fsm.Command) bool {
	if c.Kind == fsm.CommandAcquire && c.Client == "" {
		l, owner := session.Lock(c.Acquire.Store, c.Acquire.Key), c.Caller.LockOwner()
		return l != nil && (l.Waits(owner) || l.Holder(owner) != nil)
	}
	if c.Txn == nil || !givesUpLock(session, c.Txn.Then) {
		return false
	}
	elseWrites := slices.ContainsFunc(c.Txn.Else, func(op fsm.Operation) bool { return op.Kind != fsm.OpGet })
	return !elseWrites || givesUpLock(session, c.Txn.Else)
}

// givesUpLock reports whether a branch of a transaction releases a held lock, and acquires none. Otherwise a single lock
// would exempt any number of writes.
func givesUpLock(session *fsm.Session, branch []fsm.Operation) bool {
	acquires := func(op fsm.Operation) bool { return op.Kind == fsm.OpAcquire }
	releases := func(op fsm.Operation) bool {
		return op.Kind == fsm.OpRelease && session.Lock(op.Store, op.Key).HolderWith(op.Fence) != nil
	}
	return slices.ContainsFunc(branch, releases) && !slices.ContainsFunc(branch, acquires)
}
