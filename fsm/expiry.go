package fsm

import "conclave/lock"

// timer reports whether a control is a timer: it is applied only in a log entry of its own term.
func (k ControlKind) timer() bool { return k >= ControlLeaseEnd && k != ControlHash }

// control applies a control. A timer ends something only if it is still as the leader saw it, and if its time has come.
// Otherwise the present deadline is announced again. Renewals of leases are only in the memory of the leader; the state
// has the earliest time at which a lease can end.
func (c *change) control(ctl *Control) {
	c.begin(ctl.Room, Caller{Kind: CallerSystem})
	switch ctl.Kind {
	case ControlGenesis:
		if c.s.cluster == "" {
			c.s.cluster = ctl.Cluster
		}
		return
	case ControlReplica:
		if replicas := writable(&c.s.replicas, c.s.gen); ctl.Off {
			replicas.Delete(ctl.Node)
		} else {
			replicas.Set(ctl.Node, struct{}{})
		}
		return
	case ControlForget:
		writable(&c.s.nodes, c.s.gen).Delete(ctl.Node)
		writable(&c.s.replicas, c.s.gen).Delete(ctl.Node)
		c.s.updateTotals()
		return
	case ControlTidySequences:
		c.tidySequences()
		return
	case ControlHash:
		// Replicas tell comparisons apart by the index of the entry, so an entry has one at most. After a stall of the
		// leader's disk, an entry may hold several requests, with timers between them that change the state.
		if len(c.out.Hashes) > 0 {
			return
		}
		c.out.Hashes = append(c.out.Hashes, HashRequest{ctl.Rev, ctl.Part, ctl.Parts, c.s.Publish()})
		return
	}
	if c.ses == nil && ctl.Kind == ControlTidy && ctl.Session == "" {
		c.withResponses(ctl.Room, c.tidy)
		c.commit()
		c.s.trimSurplus()
		return
	}
	if c.ses == nil || ctl.Session != "" && ctl.Session != c.ses.ID {
		return
	}
	c.keepBefore(nil)
	c.timer(ctl)
	c.commit()
	c.countPolicy()
	c.s.trimSurplus()
}

// timer ends what has expired.
func (c *change) timer(ctl *Control) {
	switch ctl.Kind {
	case ControlLeaseEnd:
		c.leaseEnd(ctl)
	case ControlWaitEnd:
		c.waitEnd(ctl)
	case ControlEntryEnd:
		e := c.ses.Entry(ctl.Store, ctl.Key)
		switch {
		case e == nil || e.Rev != ctl.Rev || e.Expires == 0:
		case e.Expires > c.s.now:
			c.deadline(entryDeadline(ctl.Store, e))
		default:
			c.delete(ctl.Store, e, "expired")
		}
	case ControlPeerEnd:
		c.peerEnd(ctl)
	case ControlLingerEnd:
		switch s := c.ses; {
		case s.emptySince == 0 || s.emptySince != ctl.Rev:
		case s.emptyUntil > c.s.now:
			c.deadline(lingerDeadline(s))
		default:
			c.lingerEnd()
		}
	case ControlIdleEnd:
		c.idleEnd(ctl)
	case ControlTidy:
		c.tidy()
	case ControlTellChanged:
		c.tellChanged()
	case ControlNodeGone:
		c.nodeGone(ctl)
	case ControlDelayEnd:
		c.delayEnd(ctl)
	case ControlTellQueue:
		switch l := c.ses.Lock(ctl.Store, ctl.Key); {
		case l == nil || !l.Untold:
		case l.ToldNext > c.s.now:
			c.deadline(queueDeadline(ctl.Store, ctl.Key, l))
		default:
			c.tellQueue(ctl.Store, ctl.Key)
		}
	}
}

// leaseEnd ends a lease, unless its holder has acquired the lock again since the leader proposed the timer.
func (c *change) leaseEnd(ctl *Control) {
	h := c.ses.Lock(ctl.Store, ctl.Key).HolderWith(ctl.Fence)
	switch {
	case h == nil || h.TTL == 0:
	case h.Expires > c.s.now:
		c.leaseDeadline(ctl.Store, ctl.Key, h)
	default:
		c.endHolds(ctl.Store, ctl.Key, []*lock.Holder{h}, "expired", true)
		if !h.Passive {
			c.used()
		}
	}
}

// delayEnd ends the delay of a lock that is over: the next in the queue gets the lock. If nobody waits, the lock is
// deleted.
func (c *change) delayEnd(ctl *Control) {
	l := c.ses.Lock(ctl.Store, ctl.Key)
	switch {
	case l == nil || l.NotBefore == 0:
	case l.Delayed(c.s.now):
		c.deadline(delayDeadline(ctl.Store, ctl.Key, l))
	default:
		c.handOver(ctl.Store, ctl.Key, l, func(int) {})
		if c.changed {
			c.used()
		}
	}
}

func (c *change) waitEnd(ctl *Control) {
	w := c.ses.Lock(ctl.Store, ctl.Key).Waiter(ctl.Rev)
	switch {
	case w == nil:
	case w.Until > c.s.now:
		c.deadline(waitDeadline(ctl.Store, ctl.Key, w))
	default:
		c.endWaits(ctl.Store, ctl.Key, []*lock.Waiter{w}, "timeout")
	}
}

// peerEnd removes a peer whose grace or TTL is over.
func (c *change) peerEnd(ctl *Control) {
	p := c.ses.Peer(ctl.Peer)
	switch {
	case p == nil || p.Gen != ctl.Rev || p.Deadline == 0:
	case p.Deadline > c.s.now:
		c.deadline(peerDeadline(p))
	case p.TTL > 0:
		c.leave(p, "expired")
	default:
		c.leave(p, "grace")
	}
}

// idleEnd ends a session that nobody has joined, and nobody has used for its idle timeout. While a lock is held, waited
// for or in its delay, the session counts as used, unless that lock is passive.
func (c *change) idleEnd(ctl *Control) {
	s := c.ses
	if s.joined || s.Idle == 0 {
		return
	}
	switch {
	case s.activeLocks > 0:
		d := idleDeadline(s)
		d.At = c.s.now + s.Idle
		c.deadline(d)
	case s.usedRev != ctl.Rev || s.idleUntil > c.s.now:
		c.deadline(idleDeadline(s))
	default:
		c.end("idle")
	}
}

// nodeGone detaches the peers that a dead node served, unless they have got a new connection since the leader looked.
// It also ends the waits of requests over HTTP that the node served.
func (c *change) nodeGone(ctl *Control) {
	type queue struct {
		store, key string
		gone       []*lock.Waiter
	}
	var queues []queue
	c.ses.Locks(func(store, key string, l *lock.Lock) bool {
		var gone []*lock.Waiter
		for w := range l.Queue() {
			if w.Node == ctl.Node && w.Incarnation == ctl.Incarnation && w.Node != "" {
				gone = append(gone, w)
			}
		}
		if len(gone) > 0 {
			queues = append(queues, queue{store, key, gone})
		}
		return true
	})
	for _, q := range queues {
		c.endWaits(q.store, q.key, q.gone, reasonGone)
	}
	for _, seen := range ctl.Peers {
		if c.ses == nil {
			return // it has ended with its last peer
		}
		c.detachSocket(seen.Peer, seen.Gen, ctl.ExtraGrace)
	}
}

// These functions return the deadlines of everything that ends by itself. change.deadline and View.Deadlines add the
// room and the session, and the leader adds the term.

func entryDeadline(store string, e *Entry) Deadline {
	return Deadline{At: e.Expires, Timer: Control{Kind: ControlEntryEnd, Store: store, Key: e.Key, Rev: e.Rev}}
}

func peerDeadline(p *Peer) Deadline {
	return Deadline{
		At: p.Deadline, Timer: Control{Kind: ControlPeerEnd, Peer: p.ID, Rev: p.Gen}, Lease: p.TTL > 0, TTL: p.TTL,
	}
}

func lingerDeadline(s *Session) Deadline {
	return Deadline{At: s.emptyUntil, Timer: Control{Kind: ControlLingerEnd, Rev: s.emptySince}}
}

func idleDeadline(s *Session) Deadline {
	return Deadline{At: s.idleUntil, Timer: Control{Kind: ControlIdleEnd, Rev: s.usedRev}}
}

func waitDeadline(store, key string, w *lock.Waiter) Deadline {
	return Deadline{At: w.Until, Timer: Control{Kind: ControlWaitEnd, Store: store, Key: key, Rev: w.ID}}
}

func delayDeadline(store, key string, l *lock.Lock) Deadline {
	return Deadline{At: l.NotBefore, Timer: Control{Kind: ControlDelayEnd, Store: store, Key: key}}
}

func queueDeadline(store, key string, l *lock.Lock) Deadline {
	return Deadline{At: l.ToldNext, Timer: Control{Kind: ControlTellQueue, Store: store, Key: key}}
}

func leaseDeadline(store, key string, h *lock.Holder) Deadline {
	return Deadline{
		At: h.Expires, Timer: Control{Kind: ControlLeaseEnd, Store: store, Key: key, Fence: h.Fence}, Lease: true,
		TTL: h.TTL,
	}
}

// leaseDeadline announces the end of a lease. A grant without a TTL has none: it ends with its peer.
func (c *change) leaseDeadline(store, key string, h *lock.Holder) {
	if h.TTL > 0 {
		c.deadline(leaseDeadline(store, key, h))
	}
}
