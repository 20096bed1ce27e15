package lock

import "cmp"

// Outcome says how an acquire ended.
type Outcome uint8

// The outcomes of Acquire.
const (
	Refused Outcome = iota // another owner holds it, or this owner in a smaller mode, or it is in its delay
	Granted                // the owner now holds the lock
	Held                   // the owner held it already: same fence, extended lease
	Queued                 // it has a new place in the queue
	Waits                  // the same request has a place in the queue already
)

// Answer is the outcome of an acquire, with its details.
type Answer struct {
	Outcome  Outcome
	Fence    uint64 // Granted, Held
	Position int    // Queued, Waits: 1 is next
	Waiter   uint64 // Queued, Waits: ID of the place in the queue
}

// Acquire asks for the lock on behalf of w and returns the changed lock. Nobody overtakes others: while somebody waits,
// every new request goes to the end of the queue. If wait is false, it is refused instead.
//
// An owner that already holds the lock gets the same fence, and its lease starts again with the new TTL. Nothing else
// changes. This also works during a delay. The request is refused if it asks for more than the owner holds (an
// exclusive lock while it shares the lock): it would wait for itself. Another instance of the owner is treated like
// another owner: see HolderFor.
//
// A repeated request (see Lock.same) keeps its place in the queue, and the node that asked last gets the answer.
// Another request of an owner that waits gets a place of its own. Both are answered together. A request with a
// Waiter.Place enters the queue there, and not at the end.
func (l *Lock) Acquire(w Waiter, wait bool, t Moment) (*Lock, Answer) {
	w.Permits = max(w.Permits, 1)
	if l == nil {
		l = &Lock{}
	}
	if h := l.HolderFor(w.Owner, w.Instance); h != nil {
		if l.exclusive() || l.sameMode(&w) {
			return l.extend(h, &w, t), Answer{Outcome: Held, Fence: h.Fence}
		}
		return l, Answer{Outcome: Refused}
	}
	if q := l.same(&w); q != nil {
		return l.move(q, &w), Answer{Outcome: Waits, Position: l.Position(q.ID), Waiter: q.ID}
	}
	if l.queue == nil && l.admits(&w, t) {
		next := l.change()
		next.grant(&w, t)
		return next, Answer{Outcome: Granted, Fence: t.Rev}
	}
	if !wait {
		return l, Answer{Outcome: Refused}
	}
	w.ID, w.Since = t.Rev, cmp.Or(w.Since, t.Wall)
	next := l.change()
	next.addWaiter(&w)
	return next, Answer{Outcome: Queued, Position: next.Position(w.ID), Waiter: w.ID}
}

// same returns the first place in the queue of the same request as w, nil if there is none. The owner must be the same,
// and one of these: the client and request, the idempotency key, or the name on a node.
func (l *Lock) same(w *Waiter) *Waiter {
	m := indexKey{owner: w.Owner}
	switch {
	case l.queue == nil:
		return nil
	case w.Client != "":
		m.kind, m.name, m.number, m.scope = keyRequest, w.Client, w.Request, w.User
	case w.Idem != "":
		m.kind, m.name, m.scope = keyIdem, w.Idem, w.User
	case w.Name != "":
		m.kind, m.name, m.number, m.scope = keyName, w.Name, w.Incarnation, w.Node
	default:
		return nil
	}
	for id := range l.find(m) {
		return l.Waiter(id)
	}
	return nil
}

// move makes another node the one that serves a waiter.
func (l *Lock) move(q, w *Waiter) *Lock {
	if q.Node == w.Node && q.Incarnation == w.Incarnation && q.Name == w.Name {
		return l
	}
	moved := *q
	moved.Node, moved.Incarnation, moved.Name = w.Node, w.Incarnation, w.Name
	next := l.change()
	next.dropWaiter(q)
	next.addWaiter(&moved)
	return next
}

func (l *Lock) exclusive() bool { return !l.Shared && l.Permits <= 1 }

func (l *Lock) sameMode(w *Waiter) bool {
	return l.Shared == w.Shared && (l.Shared || l.Permits == w.Permits)
}

// admits reports whether w may hold the lock together with the current holders.
func (l *Lock) admits(w *Waiter, t Moment) bool {
	switch {
	case l.Delayed(t.Now):
		return false
	case l.holders == nil:
		return true
	}
	return l.sameMode(w) && (l.Shared || l.Holding() < l.Permits)
}

// grant adds w as a holder to a lock that change returned, and returns the holder. The lease starts now, however long w
// has waited.
func (l *Lock) grant(w *Waiter, t Moment) *Holder {
	l.NotBefore = 0
	if l.holders == nil {
		l.Shared, l.Permits = w.Shared, w.Permits
	}
	h := &Holder{
		Owner: w.Owner, Fence: t.Rev, Since: t.Wall, OnDetach: w.OnDetach, Data: w.Data, Delay: w.Delay, Name: w.Name,
		Address: w.Address, Instance: w.Instance, Passive: w.Passive,
	}
	h.lease(w.TTL, t)
	l.addHolder(h)
	return h
}

// extend starts the lease of a holder again. A grant without an instance goes to the first one that asks.
// It stays passive only if this request is passive too.
func (l *Lock) extend(h *Holder, w *Waiter, t Moment) *Lock {
	extended := *h
	extended.Name = ""
	extended.lease(w.TTL, t)
	next := l.change()
	extended.Instance, extended.Passive = cmp.Or(h.Instance, w.Instance), h.Passive && w.Passive
	if extended.Instance != h.Instance || extended.Passive != h.Passive {
		next.dropHolder(h)
		next.addHolder(&extended)
		return next
	}
	next.holders = l.holders.with(number(h.Fence), &extended, next.draft)
	return next
}

func (h *Holder) lease(ttl int64, t Moment) {
	h.TTL, h.Expires = ttl, 0
	if ttl > 0 {
		h.Expires = t.Now + ttl
	}
}
