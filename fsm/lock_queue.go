package fsm

import (
	"math"

	"conclave/access"
	"conclave/lock"
)

// endWaits removes waiters from the line, answers them with the reason, and gives the lock to those who can
// have it now. It changes nothing if waiters is empty.
func (c *change) endWaits(store, key string, waiters []*lock.Waiter, reason string) {
	if len(waiters) == 0 {
		return
	}
	c.changed = true
	c.handOver(store, key, c.ses.Lock(store, key).Drop(waiters...), func(int) {
		for _, w := range waiters {
			c.drop(store, key, w, waitOver(store, key, reason))
			if reason == reasonGone || reason == "timeout" {
				c.keepPlace(store, key, w)
			}
		}
	})
}

// maxHandOver is how many waiters get a lock, or are dropped, at once. A thousand grants at once would take the state
// machine long enough to delay all others.
const maxHandOver = 64

// handOver stores a lock that lost holders or waiters, after granting it to the next in line. emit emits the
// events that led to this: it is called after the lock is stored, and before the events of the new grants.
func (c *change) handOver(store, key string, l *lock.Lock, emit func(waiting int)) {
	before := c.ses.Lock(store, key)
	live := func(w *lock.Waiter) bool { return c.deny(store, key, w) == nil }
	most := math.MaxInt
	if c.has(lockQueueInTurns) {
		most = maxHandOver
	}
	next, grants, skipped := l.HandOver(live, c.moment(store, key), most)
	c.setLock(store, key, next)
	if next != nil && next.NotBefore != 0 {
		c.deadline(delayDeadline(store, key, next))
	}
	c.changed = c.changed || len(skipped) > 0
	emit(next.Waiting())
	for _, w := range skipped {
		c.drop(store, key, w, c.deny(store, key, w))
	}
	for i := range grants {
		w := grants[i].Waiter
		// One grant ends all waits of its owner. They are next to each other in grants.
		if i == 0 || grants[i-1].Fence != grants[i].Fence {
			h := next.HolderWith(grants[i].Fence)
			c.emitLock("acquired", store, key, h, next.Waiting())
			c.leaseDeadline(store, key, h)
			c.noteFence(store, key, grants[i].Fence)
		} else {
			c.countPlace(w.Owner, w.Address, -1)
		}
		c.answerWait(store, key, w, Result{
			Rev: c.rev, Session: c.ses.ID, Fence: grants[i].Fence, Waiter: w.ID, Changed: true,
		})
	}
	if next.Waiting() != before.Waiting() || before.Untold {
		c.queueChanged(store, key)
	}
}

const (
	tellQueueEvery = 1000 // ms of cluster time between two events of a lock's queue
	toldWaiters    = 10   // how many of those who wait such an event names
)

// queueChanged tells watchers that the queue of a lock has changed: at once, or together with other changes when
// tellQueueEvery has passed since the last event.
func (c *change) queueChanged(store, key string) {
	switch l := c.ses.Lock(store, key); {
	case !c.has(queuesHaveEvents):
	case l == nil || l.ToldNext <= c.s.now:
		c.tellQueue(store, key)
	case !l.Untold:
		l = l.Tell(true, l.ToldNext)
		c.setLock(store, key, l)
		c.deadline(queueDeadline(store, key, l))
	}
}

func (c *change) tellQueue(store, key string) {
	l := c.ses.Lock(store, key)
	var next []string
	for w := range l.Queue() {
		if next = append(next, c.ses.ShowOwner(w.Owner)); len(next) == toldWaiters {
			break
		}
	}
	if l != nil {
		c.setLock(store, key, l.Tell(false, c.s.now+tellQueueEvery))
	}
	c.emit(&Event{Type: EventLock, State: "queue", Store: store, Key: key, Waiting: l.Waiting(), Next: next})
}

// deny returns why a waiter cannot get the lock any more, nil if it can. Its peer must be in the session. If it has no
// socket, the node that serves it must not have restarted. It must have the right now, too.
func (c *change) deny(store, key string, w *lock.Waiter) *Refusal {
	r, no := Rights{}, (*Refusal)(nil)
	if w.Owner.Peer != "" {
		p := c.ses.Peer(w.Owner.Peer)
		if p == nil {
			return waitOver(store, key, reasonGone)
		}
		r, no = c.s.peerRights(c.ses, p)
	} else if w.Token != nil {
		r, no = c.s.rights(c.room, c.ses, &Caller{User: w.User, Token: unpackToken(w.Token)})
	}
	if no == nil {
		no = c.s.nameCondition(r.allow(access.Lock, store, key, c.s.asOf(c.ses)), &r, c.ses)
	}
	if no == nil {
		no = c.s.refuseLease(c.ses, c.s.now, w.TTL, w.Passive)
	}
	if no != nil || w.Node == "" {
		return no
	}
	if n, _ := c.s.nodes.get(w.Node); n == nil || n.Incarnation != w.Incarnation {
		return waitOver(store, key, reasonGone)
	}
	return nil
}

// A lock keeps the token of a waiter without a peer in this form, because package lock knows none.

func packToken(t *Token) []byte {
	data, err := encMode.Marshal(t)
	if err != nil {
		panic(err) // what was decoded does encode
	}
	return data
}

func unpackToken(data []byte) *Token {
	t := new(Token)
	if err := decMode.Unmarshal(data, t); err != nil {
		return new(Token) // it has no rights
	}
	return t
}

// drop answers a waiter that is not in line any more and did not get the lock.
func (c *change) drop(store, key string, w *lock.Waiter, no *Refusal) {
	c.unindexLock(w.Owner, w.Address, store, key)
	c.answerWait(store, key, w, Result{Rev: c.rev, Session: c.ses.ID, Waiter: w.ID, Refusal: no})
}

// answerWait answers a waiter. A repeated request gets the same answer from now on.
func (c *change) answerWait(store, key string, w *lock.Waiter, r Result) {
	c.out.WaitEnds = append(c.out.WaitEnds, WaitEnd{
		Room: c.room, Session: c.ses.ID, Store: store, Key: key,
		Waiter: w.ID, Rev: c.rev, Fence: r.Fence, Refusal: r.Refusal,
	})
	c.rememberWaitEnd(w, r)
}
