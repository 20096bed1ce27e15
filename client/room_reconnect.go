package client

import (
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"conclave/client/wire"
)

// After the crash of a node, all of its clients reconnect at once. Those that hold a lock go first (C14).
const (
	// bystanderDelay is how long a room without a lock or a request waits before its first attempt.
	bystanderDelay = 300 * time.Millisecond
	// holderBackoffCap bounds the backoff of a room whose lock has not expired yet.
	holderBackoffCap = 400 * time.Millisecond
)

// awaitNextAttempt waits before attempt n. err is why the last one has ended, and wasAttached says whether it had
// succeeded before that. It may skip servers in the route.
func (r *Room) awaitNextAttempt(to *route, n int, wasAttached bool, err error) {
	pause := backoff(n)
	holds := r.holdsLock()
	if holds {
		pause = min(pause, holderBackoffCap/2+rand.N(holderBackoffCap/2))
	}
	if sleep(r.ctx, retryAfter(err)+pause) != nil || !wasAttached {
		return
	}
	to.server += r.serversToSkip()
	closed, ok := errors.AsType[*CloseError](err)
	isPaced := ok && closed.Code == wire.CloseDraining // by the node itself
	if !holds && !isPaced {
		r.letHoldersGoFirst()
	}
}

// serversToSkip spreads the clients of a node over the others. Otherwise the next one would get every socket (C4).
func (r *Room) serversToSkip() int { return rand.N(max(1, len(r.c.bases)-1)) }

// holdsLock reports whether the peer has a lock whose lease has not run out.
func (r *Room) holdsLock() bool {
	r.mu.Lock()
	locks := slices.Collect(maps.Keys(r.locks))
	r.mu.Unlock()
	return slices.ContainsFunc(locks, func(l *Lock) bool { return l.Err() == nil })
}

// letHoldersGoFirst waits for a moment, unless a request is pending or is made meanwhile.
func (r *Room) letHoldersGoFirst() {
	requested := make(chan struct{})
	r.mu.Lock()
	delay := min(bystanderDelay, r.grace/50)
	if len(r.pending) > 0 {
		delay = 0
	}
	r.requested = requested
	r.mu.Unlock()
	select {
	case <-time.After(delay):
	case <-requested:
	case <-r.ctx.Done():
	}
}
