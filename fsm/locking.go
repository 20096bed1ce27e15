package fsm

import (
	"slices"

	"conclave/access"
	"conclave/lock"
)

// moment returns the time of the change for the rules of a lock. Its revision is the fence of the first grant
// of that lock. Further grants of the lock by the same change get the revisions after it.
func (c *change) moment(store, key string) lock.Moment {
	return lock.Moment{Rev: max(c.rev, c.fences[place(store, key)]), Now: c.s.now, Wall: c.wall}
}

// noteFence notes that a grant got a fence.
func (c *change) noteFence(store, key string, fence uint64) {
	if c.fences == nil {
		c.fences = make(map[string]uint64, 1)
	}
	c.fences[place(store, key)] = fence + 1
	c.last = max(c.last, fence)
}

// forgetFences prepares for a new change, or for one that was undone. It keeps the map for the next change:
// most grant one lock or none.
func (c *change) forgetFences() {
	if c.last != 0 {
		clear(c.fences)
		c.last = 0
	}
}

// opAcquire acquires a lock within a transaction. It does not wait.
func (c *change) opAcquire(op *Operation, r *OpResult) *Refusal {
	a, no := c.acquire(op.Store, op.Key, op.Lock, lock.Waiter{}, 0)
	if no != nil {
		return no
	}
	c.acquired = append(c.acquired, place(op.Store, op.Key))
	r.Fence = a.Fence
	return nil
}

// acquireOrWait runs CommandAcquire, which may wait for the lock.
func (c *change) acquireOrWait(cmd *Command, r *Result) *Refusal {
	a := cmd.Acquire
	answer, no := c.acquire(a.Store, a.Key, &a.Lock, lock.Waiter{
		Client: cmd.Client, Request: cmd.Request, Node: a.Node, Incarnation: a.Incarnation, Name: a.Name,
		User: cmd.Caller.User, Idem: cmd.Idem, Instance: a.Instance,
	}, a.Wait)
	if no != nil {
		return c.redact(no, &Operation{Kind: OpAcquire, Store: a.Store, Key: a.Key})
	}
	r.Fence, r.Waiting, r.Waiter = answer.Fence, answer.Position, answer.Waiter
	return nil
}

// acquire asks for a lock. w identifies the request; wait is how long it may wait, in ms.
func (c *change) acquire(store, key string, req *LockRequest, w lock.Waiter, wait int64) (lock.Answer, *Refusal) {
	w.Owner, w.Address = c.caller.LockOwner(), c.caller.Address
	switch {
	case w.Owner == lock.Owner{}:
		return lock.Answer{}, badRequest("owner", "a lock needs an owner")
	case req.TTL == 0 && w.Owner.Peer == "":
		return lock.Answer{}, badRequest("ttl_ms", "a lock without a TTL lasts as long as its peer: the owner is none")
	}
	if no := c.allow(access.Lock, store, key); no != nil {
		return lock.Answer{}, no
	}
	if t := c.caller.Token; w.Owner.Peer == "" && t != nil && wait > 0 {
		w.Token = packToken(t)
	}
	w.TTL, w.OnDetach, w.Data = req.TTL, req.OnDetach, req.Data
	w.Shared, w.Permits, w.Delay, w.Passive = req.Shared, req.Permits, req.Delay, req.Passive
	w.Until, w.Place = c.s.now+wait, c.earlierPlace(store, key, &w)
	old := c.ses.Lock(store, key)
	if w.Place != 0 && c.has(waitsKeepTheirStart) {
		if first := old.FirstPlace(&w); first != nil {
			w.Since = first.Since
		}
	}
	// Locks are immutable: the session's lock changes only with setLock.
	l, a := old.Acquire(w, wait > 0, c.moment(store, key))
	passive := w.Passive
	if a.Outcome == lock.Held {
		passive = l.HolderWith(a.Fence).Passive // an ordinary lock stays one
	}
	if no := c.s.refuseLease(c.ses, c.s.now, w.TTL, passive); no != nil && a.Outcome != lock.Refused {
		return a, no
	}
	switch a.Outcome {
	case lock.Refused:
		return a, c.refuseAcquire(store, key, l, &w)
	case lock.Granted, lock.Queued:
		if no := c.withinShare("locks", c.limits().Locks, c.ses.locks.len()+1); old == nil && no != nil {
			return a, no
		}
		if no := c.withinLock("lock_waiters", l.Waiting()); a.Outcome == lock.Queued && no != nil {
			return a, no
		}
		// As many may share a lock as may wait for it. If it has more holders, because waiters have got it, nobody
		// can queue. So it never has more than twice that many.
		counts := a.Outcome == lock.Granted || c.has(crowdedLockHasNoQueue)
		if no := c.withinLock("lock_holders", l.Holding()); counts && l.Holding() > 1 && no != nil {
			return a, no
		}
		if no := c.hasLockPlace(w.Owner); no != nil {
			return a, no
		}
		if no := c.within(Totals{Bytes: lockPlaceBytes}); no != nil {
			return a, no
		}
	}
	c.setLock(store, key, l)
	c.usePlace(store, key, &w)
	switch a.Outcome {
	case lock.Granted:
		c.noteFence(store, key, a.Fence)
		c.indexLock(w.Owner, w.Address, store, key)
		c.emitLock("acquired", store, key, l.HolderWith(a.Fence), l.Waiting())
		c.leaseDeadline(store, key, l.HolderWith(a.Fence))
	case lock.Held:
		c.leaseDeadline(store, key, l.HolderWith(a.Fence))
	case lock.Queued:
		c.changed = true // this revision is the id of the place in line
		c.indexLock(w.Owner, w.Address, store, key)
		c.deadline(waitDeadline(store, key, l.Waiter(a.Waiter)))
		c.queueChanged(store, key)
	}
	return a, nil
}

// opRelease ends the caller's grant. With Break it ends the grant of any owner, or, without a fence, all
// grants and the delay of the lock.
func (c *change) opRelease(op *Operation) *Refusal {
	if op.Break {
		if no := c.allow(access.Break, op.Store, op.Key); no != nil {
			return no
		}
	}
	l := c.ses.Lock(op.Store, op.Key)
	var holders []*lock.Holder
	state := "released"
	if h := l.HolderWith(op.Fence); h != nil && (op.Break || h.Owner == c.caller.LockOwner()) {
		holders = []*lock.Holder{h}
	}
	if op.Break {
		if state = "broken"; op.Fence == 0 {
			holders = slices.Collect(l.Holders())
		}
	}
	ended := c.endHolds(op.Store, op.Key, holders, state, false)
	if op.Break && op.Fence == 0 && c.endDelay(op.Store, op.Key) {
		ended = true
	}
	if !ended {
		message := "the caller does not hold the lock with this fence"
		if op.Break {
			message = "nobody holds the lock, or not with this fence"
		}
		return &Refusal{
			Code: CodeNotHolder, Message: message,
			Details: Details{Store: op.Store, Key: op.Key, Fence: c.currentFence(l)},
		}
	}
	return nil
}

// endDelay ends the delay of a lock early. It returns false if the lock had none.
func (c *change) endDelay(store, key string) bool {
	l := c.ses.Lock(store, key)
	if !l.Delayed(c.s.now) {
		return false
	}
	c.changed = true
	c.handOver(store, key, l.Lift(), func(int) {})
	return true
}

// endHolds ends grants of a lock and gives it to the next waiters: at once, or, if the grants lapsed and
// nobody ended them on purpose, after their delay. It returns false, and changes nothing, if holders is empty.
func (c *change) endHolds(store, key string, holders []*lock.Holder, state string, lapsed bool) bool {
	if len(holders) == 0 {
		return false
	}
	l := c.ses.Lock(store, key)
	if lapsed {
		l = l.Expire(c.moment(store, key), holders...)
	} else {
		l = l.End(holders...)
	}
	c.handOver(store, key, l, func(waiting int) {
		for _, h := range holders {
			c.unindexLock(h.Owner, h.Address, store, key)
			c.emitLock(state, store, key, h, waiting)
		}
	})
	return true
}

// emitLock emits an event of a lock that was granted, or whose grant ended.
func (c *change) emitLock(state, store, key string, h *lock.Holder, waiting int) {
	e := &Event{
		Type: EventLock, State: state, Store: store, Key: key, Owner: h.Owner, Holder: c.ses.ShowOwner(h.Owner),
		Fence: h.Fence, Waiting: waiting,
	}
	if state == "acquired" && c.has(grantsShowTheirData) {
		e.Data = h.Data
	}
	c.emit(e)
}

// endPeerLocks ends the locks and waits of a peer: all of them when it leaves, or only those with OnDetach. If
// the peer did not leave by itself, it may not know that its locks have ended: then their delay applies.
func (c *change) endPeerLocks(peer, reason string, onDetach bool) {
	lapsed := reason == "detached" || reason == "grace" || reason == "expired"
	owner := lock.Owner{Peer: peer}
	for _, at := range placesOf(&c.ses.peerLocks, peer) {
		store, key := splitPlace(at)
		// End the waits first: otherwise the peer could get the lock that it gives up.
		waits := c.ses.Lock(store, key).Places(owner)
		waits = slices.DeleteFunc(waits, func(w *lock.Waiter) bool { return onDetach && !w.OnDetach })
		c.endWaits(store, key, waits, reason)
		if h := c.ses.Lock(store, key).Holder(owner); h != nil && (h.OnDetach || !onDetach) {
			c.endHolds(store, key, []*lock.Holder{h}, "released", lapsed)
		}
	}
}

// setLock stores a lock, or deletes it if l is nil.
func (c *change) setLock(store, key string, l *lock.Lock) {
	s := c.write()
	var old *lock.Lock
	if locks := writable(&s.locks, c.s.gen); l == nil {
		old, _ = locks.Delete(place(store, key))
	} else {
		old, _ = locks.Set(place(store, key), l)
	}
	s.lockPlaces += l.Holding() + l.Waiting() - old.Holding() - old.Waiting()
	s.activeLocks += usesRoom(l) - usesRoom(old)
	s.lockBytes += LockBytes(l) - LockBytes(old)
	if s.leasesUntil != 0 && s.lingers() {
		c.deadline(lingerDeadline(s))
	}
}

// indexLock adds a lock to the index of the peers that hold or wait for it. It is called for each new holder and
// waiter.
func (c *change) indexLock(o lock.Owner, address, store, key string) {
	c.countPlace(o, address, 1)
	if o.Peer != "" {
		writable(&c.write().peerLocks, c.s.gen).Set(place(o.Peer, place(store, key)), struct{}{})
	}
}

// unindexLock removes a lock from that index if the peer neither holds it nor waits for it any more. It is called for
// each holder and waiter that is removed.
func (c *change) unindexLock(o lock.Owner, address, store, key string) {
	c.countPlace(o, address, -1)
	if o.Peer == "" {
		return
	}
	l := c.ses.Lock(store, key)
	if l.Holder(o) != nil || l.Waits(o) {
		return
	}
	writable(&c.write().peerLocks, c.s.gen).Delete(place(o.Peer, place(store, key)))
}

// cancel ends a wait of the caller. If the lock was granted before, it returns the fence. Otherwise it returns
// lock_timeout, and the lock will not be granted to this wait.
func (c *change) cancel(cmd *Command, r *Result) *Refusal {
	x, owner := cmd.Cancel, c.caller.LockOwner()
	if x.Name != "" {
		if !c.has(cancelTakesGrantBack) {
			return c.cancelKeepingGrant(x, owner, r)
		}
		return c.undoAcquire(x, owner)
	}
	// The memory has the lock for which a client's request waits, or the answer that ended the wait.
	m, _ := c.ses.remembered.clients.get(c.request)
	store, key := x.Store, x.Key
	if w := m.waiting(x.Request); w != nil {
		store, key = splitPlace(w.lock)
		c.endWaits(store, key, c.ses.Lock(store, key).PlacesOf(owner, cmd.Client, x.Request), "cancelled")
	} else if a := m.find(x.Request); a != nil && a.full != nil && a.full.Fence != 0 {
		r.Fence = a.full.Fence
		return nil
	}
	return waitOver(store, key, "cancelled")
}

// undoAcquire ends the wait of a request whose client has gone, or takes back its grant.
func (c *change) undoAcquire(x *Cancel, owner lock.Owner) *Refusal {
	l, no := c.ses.Lock(x.Store, x.Key), waitOver(x.Store, x.Key, reasonGone)
	c.endWaits(x.Store, x.Key, l.PlacesNamed(owner, x.Name), reasonGone)
	if h := l.HolderFor(owner, x.Instance); h != nil && h.Name == x.Name {
		c.endHolds(x.Store, x.Key, []*lock.Holder{h}, "released", false)
		c.rememberWaitEnd(&lock.Waiter{User: c.caller.User, Idem: x.Idem},
			Result{Rev: c.rev, Session: c.ses.ID, Refusal: no})
	}
	return no
}

// stillHolds reports whether the caller still has the grant that an earlier copy of its request got.
func (c *change) stillHolds(a *Acquire, fence uint64) bool {
	return c.sessionOf("").Lock(a.Store, a.Key).Guards(c.caller.LockOwner(), fence)
}
