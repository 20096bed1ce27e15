package client

import (
	"slices"
	"time"

	"conclave/client/wire"
)

const (
	// watchLossAfter is how long a lock is held before the room watches for its loss: most locks
	// are held for a moment only, and are not worth two more requests.
	watchLossAfter = 100 * time.Millisecond
	// maxLossWatches bounds the locks of a room that are watched: each takes one of the filters
	// that the servers allow for a connection. The holders of the others learn of a loss when they
	// renew.
	maxLossWatches = 16
)

// watchForLoss ends a lock as soon as the servers say that it is lost, for example because somebody
// has broken it. Without it, the holder would learn that only at the next renewal.
func (r *Room) watchForLoss(l *Lock) {
	if sleep(l.held, watchLossAfter) != nil || !r.countLossWatch(1) {
		return
	}
	defer r.countLossWatch(-1)
	w, err := r.Watch(l.held, wire.Filter{Store: l.store, Keys: []string{l.key}, Types: []string{EventLock}})
	if err != nil {
		r.log.Debug("the loss of a lock is not watched for", "key", l.key, "err", err)
		return
	}
	defer w.Close()
	for u, err := range w.All(l.held) {
		if err != nil {
			return
		}
		if why := l.howItEnded(u.Events); why != "" {
			l.endAs(why)
			return
		}
		if u.Snapshot != nil && !l.isHeldIn(u.Snapshot.Locks) {
			// The event was missed. The servers may know how the lock ended.
			if err := l.keeper.confirm(l.held, l); saysLost(err) {
				l.end(err)
				return
			}
		}
	}
}

// countLossWatch adds n to the number of locks that are watched, unless that would be too many.
func (r *Room) countLossWatch(n int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lossWatches+n > maxLossWatches {
		return false
	}
	r.lossWatches += n
	return true
}

// howItEnded returns how the lock ended, if one of the events is its end.
func (l *Lock) howItEnded(events []wire.Event) (how string) {
	for i := range events {
		if e := &events[i]; e.Type == EventLock && e.State != LockAcquired && e.Fence == l.fence {
			return e.State
		}
	}
	return ""
}

// endAs ends the lock with the state that its event has.
func (l *Lock) endAs(state string) {
	l.end(wire.Errorf(wire.NotHolder, "the lock is not held with fence %d any more", l.fence).With("reason", state))
}

// isHeldIn reports whether the lock is held according to a list of locks.
func (l *Lock) isHeldIn(locks []wire.Lock) bool {
	return slices.ContainsFunc(locks, func(other wire.Lock) bool {
		return slices.ContainsFunc(other.Holders, func(h wire.Holder) bool { return h.Fence == l.fence })
	})
}
