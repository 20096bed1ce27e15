package service

import (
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
	pause := s.gate.Admit(time.Now(), room, s.limits.Throttle.LacksTime())
	if pause > 0 {
		s.limits.NoteRefusedWrite()
	}
	return pause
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
	if a.Repeat || releasesLock(c) {
		return false
	}
	if c.Kind != fsm.CommandAcquire {
		return c.Kind == fsm.CommandTxn || c.Kind == fsm.CommandSetPeer || c.Kind == fsm.CommandOpen
	}
	session := s.node.View().Session(c.Room)
	if session == nil || c.Client != "" {
		return true
	}
	// Over HTTP, a further acquire keeps its owner's place in the queue, or learns of its grant.
	l, owner := session.Lock(c.Acquire.Store, c.Acquire.Key), c.Caller.LockOwner()
	return l == nil || !l.Waits(owner) && l.Holder(owner) == nil
}
