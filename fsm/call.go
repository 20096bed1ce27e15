package fsm

// A call server such as LiveKit tells what happens in the call that belongs to a room. Its events may be lost, late,
// doubled and out of order. So an event counts only against what is older than itself, and of the events about one user
// that about the newest connection counts. These rules compare wall times, because the two systems share no other.

// CallEventKind is the kind of a CallEvent.
type CallEventKind uint8

// The events of a call.
const (
	CallJoined   CallEventKind = 1
	CallLeft     CallEventKind = 2
	CallRemoved  CallEventKind = 3 // left, because somebody has removed the user
	CallActive   CallEventKind = 4 // the user has done something in the call
	CallFinished CallEventKind = 5

	CallDeleted     CallEventKind = 6 // somebody has ended the call for everybody
	CallInterrupted CallEventKind = 7 // the user has lost the call, because its server stops or hands the call over
)

// OfWholeCall reports whether events of this kind are about the call, and not about one user.
func (k CallEventKind) OfWholeCall() bool { return k == CallFinished || k == CallDeleted }

// CallEvent is the content of CommandCall.
type CallEvent struct {
	Kind CallEventKind `cbor:"1,keyasint"`
	At   int64         `cbor:"2,keyasint"`           // Unix ms; the latest time at which it may have happened
	User string        `cbor:"3,keyasint,omitempty"` // of all but CallFinished and CallDeleted
	// Connection is when the user's connection to the call began, in Unix ms. CallActive does not know it.
	Connection int64 `cbor:"4,keyasint,omitempty"`
}

// comeBack is the least time, in ms, in which a removed user is back in the call. A peer that has joined sooner does
// not show that: a program could join again and again, so that no removal ever counts.
const comeBack = 2000

// stopTime is how long, in ms, a stopping call server may take from dropping a user to finishing the call.
const stopTime = 5000

// call applies an event. One that does not count changes nothing, and is not refused.
func (c *change) call(e *CallEvent) *Refusal {
	if c.ses.StartedAt > e.At {
		return nil
	}
	switch e.Kind {
	case CallFinished:
		if c.ses.overSince(e.At, c.wall-c.s.now) && !c.ses.interruptedNear(e.At) && !c.needsLinger() {
			c.end("empty")
		}
		return nil
	case CallDeleted:
		if !c.ses.Lasting && c.ses.joined && !c.ses.hasNextCall(e.At) {
			c.end("ended")
		}
		return nil
	}
	u, known := c.ses.users.get(e.User)
	before := u
	switch {
	case e.Kind == CallActive:
		if u.BarredByCall && e.At > u.RemovedAt {
			u.Barred, u.BarredByCall = false, false
		}
	case e.Connection < u.Connection:
		return nil
	case e.Connection > u.Connection:
		u.Connection, u.RemovedAt, u.InterruptedAt = e.Connection, 0, 0
		if u.BarredByCall {
			u.Barred, u.BarredByCall = false, false
		}
	}
	bars := false
	if e.Kind == CallRemoved && u.RemovedAt == 0 {
		u.RemovedAt = e.At
		bars = !u.Barred && !c.joinedAfter(e.User, e.At+comeBack)
	}
	switch {
	case bars:
		u.BarredByCall = true
		return c.barAs(e.User, u)
	case e.Kind == CallLeft:
		c.endGraces(e.User, e.At)
	case e.Kind == CallInterrupted:
		u.InterruptedAt = e.At
	}
	if u == before || !known && c.ses.users.len() >= maxUsers/2 { // the other half is for bars and roles
		return nil
	}
	return c.setUser(e.User, u)
}

// overSince reports whether people were in the session, and all had left or lost their sockets at a wall time. offset
// is wall time less cluster time.
func (s *Session) overSince(at, offset int64) bool {
	if s.Lasting || !s.joined {
		return false
	}
	if s.peers.len() == 0 { // a write since then may be for the next call
		return s.LastEventRev == s.emptySince && s.emptyUntil-s.Linger+offset <= at
	}
	over := true
	s.Peers(func(p *Peer) bool {
		over = s.awaySince(p, at, offset)
		return over
	})
	return over
}

// interruptedNear reports whether the call server has dropped a user at about a wall time. Servers that do not say why
// a call has finished give only this sign that they are stopping.
func (s *Session) interruptedNear(at int64) (found bool) {
	s.users.scan("", "", func(_ string, u userRecord) bool {
		found = u.InterruptedAt != 0 && at <= u.InterruptedAt+stopTime
		return !found
	})
	return found
}

// hasNextCall reports whether the session already serves a call after one that ended at a wall time: somebody has
// joined the room or the call since, or a backend has written to the empty room.
func (s *Session) hasNextCall(at int64) (found bool) {
	s.Peers(func(p *Peer) bool {
		found = p.JoinedAt > at
		return !found
	})
	s.users.scan("", "", func(_ string, u userRecord) bool {
		found = found || u.Connection > at
		return !found
	})
	if s.peers.len() > 0 || s.LastEventRev == s.emptySince {
		return found
	}
	s.stores.scan("", "", func(_ string, store *store) bool {
		store.entries.scan("", "", func(_ string, p packedEntry) bool {
			e, _ := p.peek()
			found = found || e.Rev > s.emptySince && e.At > at-1000 // events have whole seconds
			return !found
		})
		return !found
	})
	return found
}

// awaySince reports whether a peer is in its grace, and was so at a wall time.
func (s *Session) awaySince(p *Peer, at, offset int64) bool {
	return !p.Attached && p.Deadline-s.Grace-p.ExtraGrace+offset <= at
}

// joinedAfter reports whether a user has a peer that joined after a wall time.
func (c *change) joinedAfter(user string, at int64) bool {
	for _, p := range c.peersOf(user) {
		if p.JoinedAt > at {
			return true
		}
	}
	return false
}

// endGraces lets the peers of a user leave that were without a socket at a wall time.
func (c *change) endGraces(user string, at int64) {
	for _, p := range c.peersOf(user) {
		if c.ses.awaySince(p, at, c.wall-c.s.now) {
			c.leaveSoon(p)
		}
	}
}

// BarredByCall reports whether a user is kept out because of a removal from the call.
func (s *Session) BarredByCall(user string) bool {
	u, _ := s.users.get(user)
	return u.BarredByCall
}

// call checks the form of CommandCall.
func (f *form) call(cmd *Command) {
	e := cmd.Call
	if !f.check("call", e != nil && e.Kind >= CallJoined && e.Kind <= CallInterrupted &&
		cmd.Caller.Kind == CallerSystem) {
		return
	}
	f.check("createdAt", e.At > 0 && e.At < MaxTotal)
	f.check("joinedAt", e.Connection >= 0 && (e.Connection > 0 || e.Kind == CallActive || e.Kind.OfWholeCall()))
	if f.text("identity", e.User); !e.Kind.OfWholeCall() {
		f.check("identity", e.User != "")
	}
}
