package fsm

import (
	"strconv"

	"conclave/lock"
)

// A proxy ends an HTTP request that has been idle for about a minute, so a waiter over HTTP has to ask again and again.
// If the same owner asks again soon, it gets its place in line back. In between it is not in the queue, so the lock is
// never granted to somebody who is not there to be told.
//
// The place is remembered like the answer to an idempotency key: it is counted, bounded and dropped in the same way.

// keepPlaceFor is how long a place in line is kept, in ms.
const keepPlaceFor = 15_000

// placeKey is the key of a kept place among the remembered answers. It has NULs, which no idempotency key has, so no
// client can name it.
func placeKey(store, key string, w *lock.Waiter) string {
	mode := "shared"
	if !w.Shared {
		mode = strconv.Itoa(max(w.Permits, 1))
	}
	if w.Instance != "" {
		mode += " " + w.Instance
	}
	return place("", place(place(store, key), place(mode, place(w.Owner.Peer, place(w.Owner.Subject, w.Owner.Name)))))
}

// keepPlace remembers the place of a waiter over HTTP whose request has ended without the lock.
func (c *change) keepPlace(store, key string, w *lock.Waiter) {
	l := c.ses.Lock(store, key)
	if w.Name == "" || !c.has(placesInLineAreKept) || l.FirstPlace(w) != nil ||
		l.HolderFor(w.Owner, w.Instance) != nil {
		return
	}
	payer := place(w.Address, w.Owner.Peer)
	c.dropExpiredIdems(0) // a command may end many waits, so since rules 15 it leaves them to the timer
	if c.roomForIdem(payer) != nil {
		return
	}
	c.setIdem(placeKey(store, key, w), &idem{
		answer: answer{rev: w.QueuedAt()}, expires: c.s.now + keepPlaceFor, payer: payer, session: c.ses.ID,
	})
	if c.has(responsesAreFreed) {
		c.scheduleTidy()
	}
}

// earlierPlace returns the Place for a request over HTTP: that of a wait of its owner which goes on, because the node
// has not yet noticed that its client is gone, or of one that has just ended. It is 0 if there is none.
func (c *change) earlierPlace(store, key string, w *lock.Waiter) uint64 {
	if w.Name == "" || !c.has(placesInLineAreKept) {
		return 0
	}
	if first := c.ses.Lock(store, key).FirstPlace(w); first != nil {
		return first.QueuedAt()
	}
	if kept := c.ses.response(placeKey(store, key, w), c.s.now); kept != nil && !c.isOfEndedSession(kept) {
		return kept.rev
	}
	return 0
}

// usePlace forgets a kept place, since its owner is in the queue again or has got the lock.
func (c *change) usePlace(store, key string, w *lock.Waiter) {
	if w.Place != 0 {
		c.dropIdem(placeKey(store, key, w))
	}
}
