package client

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"conclave/client/wire"
)

// LockState is what this process knows about a Lock.
type LockState string

// The states of a Lock.
const (
	LockHeld LockState = "held"
	// LockJeopardy means that a renewal has failed, or had no answer for a third of the lease. The
	// lock is still held until the lease runs out. It becomes LockHeld again if a renewal succeeds
	// before that.
	LockJeopardy LockState = "jeopardy"
	LockLost     LockState = "lost" // or released; this never changes
)

// LostReason says why a Lock is lost.
type LostReason string

// The reasons why a Lock is lost.
const (
	LostReleased     LostReason = "released"      // by Unlock, or by somebody with the same LockOwner
	LostExpired      LostReason = "expired"       // the lease or the peer's grace ran out
	LostBroken       LostReason = "broken"        // by HTTP.Break
	LostSessionEnded LostReason = "session_ended" // the session of the room has ended
	LostRemoved      LostReason = "removed"       // the peer was removed from the room
	LostReplaced     LostReason = "replaced"      // another connection took over the peer
	LostDetached     LostReason = "detached"      // the connection broke, and ReleaseOnDetach was given
	LostClosed       LostReason = "closed"        // the Room, its Client or the HTTP was closed
	LostUnknown      LostReason = "not_held"      // the servers do not know any more why
)

// errDetached ends locks with ReleaseOnDetach when the connection breaks.
var errDetached = errors.New("connection lost")

// LockStatus is the state of a Lock at a moment.
type LockStatus struct {
	State  LockState
	Left   time.Duration // how long it is until Done closes, unless the lease is renewed
	Reason LostReason    // if State is LockLost
	Err    error         // if State is LockLost: what Lock.Err returns
}

// Status returns the state of the lock now, by this process's clock.
func (l *Lock) Status() LockStatus {
	if err := l.Err(); err != nil {
		return LockStatus{State: LockLost, Reason: lostReason(err), Err: err}
	}
	left := time.Until(l.expiry())
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.jeopardy {
		return LockStatus{State: LockJeopardy, Left: left}
	}
	return LockStatus{State: LockHeld, Left: left}
}

// callOnStatus reports a change, on the goroutine that renews the lock.
func (l *Lock) callOnStatus() {
	if l.onStatus != nil {
		l.onStatus(l.Status())
	}
}

// lostReason reads the reason out of what ended a lock.
func lostReason(err error) LostReason {
	var refused *wire.Error
	var closed *CloseError
	switch {
	case errors.Is(err, ErrReleased):
		return LostReleased
	case errors.Is(err, ErrExpired):
		return LostExpired
	case errors.Is(err, errDetached):
		return LostDetached
	case errors.As(err, &closed):
		switch closed.Code {
		case wire.CloseRemoved:
			return LostRemoved
		case wire.CloseSessionEnded:
			return LostSessionEnded
		case wire.CloseReplaced:
			return LostReplaced
		}
		return LostClosed
	case errors.As(err, &refused):
		switch refused.Code {
		case wire.SessionEnded, wire.NoSession:
			return LostSessionEnded
		}
		if reason, _ := refused.Details["reason"].(string); reason != "" {
			return LostReason(reason)
		}
		return LostUnknown
	}
	return LostClosed
}

// WithLock takes a lock as Lock does, calls work, and releases the lock, also if work panics. The
// context of work ends when ctx does and when the lock is lost; context.Cause says which.
//
// It returns the error of work. If the lock was lost before work returned, the error is also
// ErrStaleFence, even if only the release shows the loss. If no server can be reached for the
// release, that is not an error: the lock ends by itself.
//
// Locks are not reentrant. With the context of work, a call that would wait for the same lock
// without a limit fails with ErrBadRequest.
func (r *Room) WithLock(
	ctx context.Context, key string, work func(ctx context.Context, l *Lock) error, opts ...LockOption,
) error {
	l, err := r.Lock(ctx, key, opts...)
	if err != nil {
		return err
	}
	return l.run(ctx, heldKey{r, r.name, lockName{l.store, key}}, work)
}

// WithLock takes a lock, calls work and releases the lock, as Room.WithLock does.
func (h *HTTP) WithLock(
	ctx context.Context, room, key string, work func(ctx context.Context, l *Lock) error, opts ...LockOption,
) error {
	l, err := h.Lock(ctx, room, key, opts...)
	if err != nil {
		return err
	}
	return l.run(ctx, heldKey{h, room, lockName{l.store, key}}, work)
}

func (l *Lock) run(ctx context.Context, as heldKey, work func(context.Context, *Lock) error) (err error) {
	if err := l.Err(); err != nil {
		return lostError(l, err)
	}
	ended, nested := ctx.Value(endedKey{as.room}).(*atomic.Bool)
	if !nested {
		ended = new(atomic.Bool)
		ctx = context.WithValue(ctx, endedKey{as.room}, ended)
	}
	under, cancel := l.Context(ctx)
	defer cancel()
	defer func() {
		// After the length of the lease the lock has ended by itself.
		release, cancel := context.WithTimeout(context.WithoutCancel(ctx), l.lease)
		defer cancel()
		switch refused := l.Unlock(release); {
		case errors.Is(refused, ErrStaleFence) && err != nil && err.Error() == refused.Error():
			err = refused // the work has returned its context's cause
		case errors.Is(refused, ErrStaleFence):
			err = errors.Join(refused, err)
		case l.showsLoss(refused, ended.Load()):
			err = errors.Join(lostError(l, refused), err)
		}
	}()
	return work(as.enclose(under, l), l)
}

// endedKey finds a flag in the context of the work under a lock: the work itself has ended the session of this room.
type endedKey struct{ room string }

// showsLoss reports whether the error of a release shows that somebody else may have taken the lock from its work.
func (l *Lock) showsLoss(err error, workEndedRoom bool) bool {
	why := lostReason(err)
	if !errors.Is(err, ErrNotHolder) {
		return why == LostRemoved || why == LostSessionEnded && !workEndedRoom
	}
	if why == LostReleased { // the servers also say this about the locks of a peer that was removed
		return l.named || !l.overHTTP && !l.releasedInTxn.Load()
	}
	// The lease was still running when the work returned, so an expiry came later.
	return why != LostExpired
}
