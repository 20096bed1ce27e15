package lock

// End removes holders and returns the lock without them. It grants nothing: call HandOver next.
func (l *Lock) End(holders ...*Holder) *Lock {
	if len(holders) == 0 {
		return l
	}
	next := l.change()
	for _, h := range holders {
		next.dropHolder(h)
	}
	return next.orNil()
}

// Expire is like End, for leases that have expired. After that nobody gets the lock for the longest delay that these
// holders asked for.
func (l *Lock) Expire(t Moment, holders ...*Holder) *Lock {
	if len(holders) == 0 {
		return l
	}
	next := l.change()
	for _, h := range holders {
		next.dropHolder(h)
		if h.Delay > 0 {
			next.NotBefore = max(next.NotBefore, t.Now+h.Delay)
		}
	}
	return next.orNil()
}

// Lift ends a delay before its time. Call HandOver next.
func (l *Lock) Lift() *Lock {
	if l == nil || l.NotBefore == 0 {
		return l
	}
	next := *l
	next.NotBefore = 0
	return next.orNil()
}

// Drop removes waiters and returns the lock without them. Call HandOver next: waiters behind them may now get the lock.
func (l *Lock) Drop(waiters ...*Waiter) *Lock {
	if len(waiters) == 0 {
		return l
	}
	next := l.change()
	for _, w := range waiters {
		next.dropWaiter(w)
	}
	return next.orNil()
}

// Grant says that Waiter has got the lock with this fence.
type Grant struct {
	Waiter *Waiter
	Fence  uint64
}

// HandOver grants the lock to waiters in the order of the queue, until the first one cannot hold it together with the
// holders. During a delay it grants nothing. It removes a delay that is over.
//
// It grants or drops most waiters at once. If there are more, it returns a lock with a delay that is over already.
// Call HandOver again soon, with a later revision, as after any delay.
//
// If the first waiter is not live (its peer or its node is gone), it is dropped, even while the lock is held: those
// behind it may be able to share the lock. Waiters further back are not checked.
//
// An owner may wait in several places. One grant answers all of them that ask for no more than the lock's mode. The
// returned lock is nil if nobody holds or wants it and there is no delay.
func (l *Lock) HandOver(live func(*Waiter) bool, t Moment, most int) (next *Lock, grants []Grant, dropped []*Waiter) {
	if l != nil && !l.Delayed(t.Now) {
		l = l.Lift()
	}
	if l.Waiting() == 0 {
		return l.orNil(), nil, nil
	}
	moved := l.change()
	for head, ok := moved.queue.first(); ok; head, ok = moved.queue.first() {
		if len(grants)+len(dropped) >= most {
			moved.NotBefore = max(t.Now, 1) // 0 would be no delay
			break
		}
		if !live(head) {
			dropped = append(dropped, head)
			moved.dropWaiter(head)
			continue
		}
		if !moved.admits(head, t) {
			break
		}
		h, places := moved.grant(head, t), moved.covered(head)
		if len(places) > 1 {
			h.Name = ""
		}
		for _, w := range places {
			if h.Passive && !w.Passive {
				h.Passive = false
				moved.active++
			}
			moved.dropWaiter(w)
			grants = append(grants, Grant{Waiter: w, Fence: t.Rev})
		}
		t.Rev++
	}
	if len(grants)+len(dropped) == 0 {
		return l, nil, nil
	}
	return moved.orNil(), grants, dropped
}

// covered returns the places in the queue that a grant to w answers: see HandOver.
func (l *Lock) covered(w *Waiter) []*Waiter {
	from := indexKey{owner: w.Owner, kind: keyMode, name: w.Instance}
	if !l.exclusive() {
		from.number = w.mode()
	}
	return l.places(from, func(m *indexKey) bool {
		return m.name == w.Instance && (l.exclusive() || m.number == from.number)
	})
}

// orNil returns l, or nil if nobody holds or wants the lock and there is no delay.
func (l *Lock) orNil() *Lock {
	if l == nil || l.holders == nil && l.queue == nil && l.NotBefore == 0 {
		return nil
	}
	return l
}
