package fsm

import "conclave/lock"

// open starts a session. If a join starts it, it has no idle timeout: it ends with its last peer, after its linger.
// A lasting session begins in the same way, whatever starts it.
func (c *change) open(o *Open, byJoin bool) *Refusal {
	s := &Session{
		Room: c.room, Opener: c.caller.Address, ID: c.s.sessionID(c.rev), StartedAt: c.wall, StartedRev: c.rev,
		Profile: o.Profile, Limits: o.Limits, Grace: o.Grace, Linger: o.Linger, Idle: o.Idle, salt: o.Salt,
		Lasting: o.Lasting, contents: contents{gen: c.s.gen},
	}
	if c.opensWithoutTimeout(o, byJoin) {
		s.Idle = 0
	}
	if grace := c.policy.policyOrNil().Grace(); grace != 0 {
		s.Grace = grace
	}
	if no := c.checkProfile(o); no != nil {
		return no
	}
	if o.Chosen {
		if no := c.rights.mayChoose(); no != nil {
			return no
		}
	}
	if o.Lasting {
		if no := c.withinLasting(Totals{Rooms: 1}, Totals{Rooms: 1}, c.caller.Token != nil); no != nil {
			return no
		}
	} else if byJoin {
		s.Idle = 0
	}
	if no := c.withinPolicy(Totals{Rooms: 1}); no != nil {
		return no
	}
	if no := c.within(Totals{Rooms: 1}); no != nil {
		return no
	}
	writable(&c.s.rooms, c.s.gen).Set(c.room, s)
	c.ses, c.floor = s, c.rev-1
	c.charge(s.charge())
	c.emit(&Event{Type: EventSession, State: "started", Session: s.ID})
	if s.Idle > 0 {
		c.used()
		c.deadline(idleDeadline(s))
	}
	return nil
}

// charge returns what a session counts, without its contents.
func (s *Session) charge() charge { return charge{s.Opener, Totals{Rooms: 1}} }

// seed stores the first entries of a session. If one is refused, the refusal names its store and key, not its index:
// the caller did not give them an order.
func (c *change) seed(t *Txn, r *Result) *Refusal {
	no := c.txn(t, r)
	if c.has(memoryInShares) {
		r.Ops = nil // there may be many, and nobody asks for them
	}
	if no != nil && no.Details.Index != nil {
		at := &t.Then[*no.Details.Index]
		no.Details.Index, no.Details.Store, no.Details.Key = nil, at.Store, at.Key
	}
	return no
}

// used starts the idle timeout again. It needs no new timer: when the old one fires, it is set
// again for the time that is left.
func (c *change) used() {
	if s := c.ses; s != nil && !s.joined && (s.Idle > 0 || s.Lasting) {
		s = c.write()
		s.usedRev, s.idleUntil = c.rev, c.s.now+s.Idle
		if s.Lasting {
			s.usedAt = c.wall
		}
	}
}

// end ends the session, deletes everything in it but the responses, and answers those that wait for its locks.
func (c *change) end(reason string) {
	ses := c.ses
	ses.Locks(func(store, key string, l *lock.Lock) bool {
		for w := range l.Queue() {
			c.out.WaitEnds = append(c.out.WaitEnds, WaitEnd{
				Room: c.room, Session: ses.ID, Store: store, Key: key,
				Waiter: w.ID, Rev: c.rev, Refusal: sessionEnded(),
			})
		}
		return true
	})
	writable(&c.s.rooms, c.s.gen).Delete(c.room)
	c.ses, c.ended = nil, ses
	c.chargeEnd(ses)
	c.bequeath(ses)
	c.emit(&Event{Type: EventSession, State: "ended", Session: ses.ID, Reason: reason})
}

// empty starts the linger or the silence of a session that its last peer has left.
func (c *change) empty() {
	s := c.write()
	if s.Lasting {
		c.beginSilence()
		return
	}
	s.emptySince, s.emptyUntil = c.rev, c.s.now+s.Linger
	if s.Linger == 0 {
		c.lingerEnd()
		return
	}
	c.deadline(lingerDeadline(s))
}
