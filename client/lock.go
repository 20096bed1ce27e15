package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"conclave/client/wire"
)

// ErrReleased is what Lock.Err returns after Unlock.
var ErrReleased = errors.New("lock released")

// ErrExpired is what Lock.Err returns when the lease has run out by this process's clock: no server
// has confirmed the lock for nine tenths of the lease. The last tenth is a margin, so that the holder
// learns of the loss before anybody else can get the lock.
var ErrExpired = errors.New("lock lease expired: not confirmed in time")

// Lock is a lock that this program holds. It is renewed in the background, at least once in each third of
// the lease, until Unlock.
//
// As long as Err returns nil, the servers keep the lock: its lease is counted on this process's
// clocks, from the moment when the last confirmed renewal was sent, and includes the time for which
// the machine has slept. But a process may be paused between a call of Err and a write. What
// protects the key is the fence, which the servers check on every write.
type Lock struct {
	store, key, owner string
	holder            string
	fence             uint64
	lease             time.Duration
	keeper            keeper
	onStatus          func(LockStatus) // called at changes; may be nil
	overHTTP          bool             // writes under it must name its owner
	named             bool             // the caller has chosen the owner, so other processes may use it too
	instance          string
	borrowed          bool        // an enclosing WithLock has the same grant, and releases it
	group             *lockGroup  // nil over HTTP
	releasedInTxn     atomic.Bool // its Room has sent a transaction that may release it

	held    context.Context // ends, with its cause, when the lock is lost or released
	end     context.CancelCauseFunc
	stopped chan struct{} // closed when the goroutine that renews the lock has ended

	mu        sync.Mutex
	confirmed time.Time // send time of the last request that was confirmed; guarded by mu
	jeopardy  bool      // a renewal was due and has not been confirmed; guarded by mu
	refused   error     // why the servers will not extend the lease, which lasts until its end; guarded by mu
}

// keeper renews and releases locks: for a peer in a Room, or over HTTP.
type keeper interface {
	// confirm asks the servers to extend the lease. A refusal that says that the lock is not held
	// any more ends it.
	confirm(ctx context.Context, l *Lock) error
	// release releases the lock. Unlock calls it once, unless the lock was lost.
	release(ctx context.Context, l *Lock) error
	// forget is called if the lock has ended without Unlock.
	forget(l *Lock)
	// put writes the locked key with the fence.
	put(ctx context.Context, l *Lock, value any, opts []WriteOption) (*Written, error)
}

// begin starts to renew a lock, on a goroutine of the group. confirmed is when the request was sent
// whose answer showed that the lock is held. The lock ends with ctx, and with its cause.
func (l *Lock) begin(ctx context.Context, group *sync.WaitGroup, k keeper, confirmed time.Time) *Lock {
	l.keeper, l.confirmed, l.stopped = k, confirmed, make(chan struct{})
	l.held, l.end = context.WithCancelCause(ctx)
	group.Go(l.keep)
	return l
}

// Store returns the name of the store.
func (l *Lock) Store() string { return l.store }

// Key returns the key that is locked.
func (l *Lock) Key() string { return l.key }

// Owner returns the owner of the lock: the id of the peer, or over HTTP the name given by
// LockOwner. That name is a secret: whoever knows it can write under the lock.
func (l *Lock) Owner() string { return l.owner }

// Holder returns the owner as everybody sees it in LockInfo, a Mirror and events.
func (l *Lock) Holder() string { return l.holder }

// Fence returns the fencing token. Every grant of a lock has a greater one than the grants before.
// It is not a secret: only the owner can write with it.
func (l *Lock) Fence() uint64 { return l.fence }

// Done returns a channel that is closed when the lock is lost or released.
func (l *Lock) Done() <-chan struct{} { return l.held.Done() }

// Err returns nil while the lock is held, ErrReleased after Unlock, and otherwise why the lock was
// lost. It checks the clock, so after a pause of the process it reports the loss even before Done
// is closed.
func (l *Lock) Err() error {
	if l.held.Err() == nil && l.age() >= trusted(l.lease) {
		l.expire()
	}
	if l.held.Err() == nil {
		return nil
	}
	return context.Cause(l.held)
}

// Context returns a copy of parent that also ends when the lock is lost or released; context.Cause
// then returns Lock.Err. Use it for the work that needs the lock.
func (l *Lock) Context(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	if err := l.Err(); err != nil {
		cancel(err)
	}
	stop := context.AfterFunc(l.held, func() { cancel(context.Cause(l.held)) })
	return ctx, func() { stop(); cancel(context.Canceled) }
}

// Put sets the value of the locked key, with the fence of the lock. If the lock is lost, the error
// is ErrStaleFence and nothing is written, even if this process does not know of the loss yet.
func (l *Lock) Put(ctx context.Context, value any, opts ...WriteOption) (*Written, error) {
	if err := l.Err(); err != nil {
		return nil, lostError(l, err)
	}
	return l.keeper.put(ctx, l, value, opts)
}

// Cond returns a condition for Txn: the lock is still held. It names the lock's room, so over HTTP it guards a
// transaction of any room.
func (l *Lock) Cond() Cond {
	room, owner := l.origin()
	return Cond{Room: room, Store: l.store, Key: l.key, Fence: new(l.fence), Owner: owner}
}

// Unlock releases the lock and waits for the answer. If ctx ends first, the release goes on in the
// background; if that fails, the lock ends with its lease. If the lock was lost before, the error
// is ErrStaleFence and says why. A second call returns nil.
func (l *Lock) Unlock(ctx context.Context) error {
	if err := l.Err(); err != nil {
		if errors.Is(err, ErrReleased) {
			return nil
		}
		return lostError(l, err)
	}
	l.end(ErrReleased)
	<-l.stopped
	if cause := context.Cause(l.held); !errors.Is(cause, ErrReleased) {
		return lostError(l, cause) // lost in the same moment
	}
	return l.keeper.release(ctx, l)
}

// lostError is the error of a call under a lock that is not held any more.
func lostError(l *Lock, err error) error {
	return fmt.Errorf("lock %q: %w: %w", l.key, err,
		wire.Errorf(wire.StaleFence, "the lock is not held with fence %d any more", l.fence))
}

// expire ends a lock whose lease has run out.
func (l *Lock) expire() {
	l.mu.Lock()
	why := ErrExpired
	if l.refused != nil {
		why = fmt.Errorf("%w: %w", why, l.refused)
	}
	l.mu.Unlock()
	l.end(why)
}

func (l *Lock) expiry() time.Time { return time.Now().Add(trusted(l.lease) - l.age()) }

// age returns how much of the lease has passed.
func (l *Lock) age() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return requestAge(l.confirmed)
}

// untilRenewal returns how long it is until the next confirmation is due.
func (l *Lock) untilRenewal() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.group.pause(l.confirmed, l.lease/3) - requestAge(l.confirmed)
}

// keep renews the lease until the lock is lost or released.
func (l *Lock) keep() {
	defer close(l.stopped)
	for l.Err() == nil {
		if k, ok := l.keeper.(httpKeeper); ok {
			k.h.renewer.keep(l, k.room)
		}
		for l.Err() == nil && l.untilRenewal() > 0 {
			_ = sleep(l.held, min(l.untilRenewal(), clockCheck))
		}
		if l.Err() == nil {
			l.renew()
		}
	}
	if !errors.Is(context.Cause(l.held), ErrReleased) {
		l.keeper.forget(l)
	}
	l.callOnStatus()
}

// confirm notes that the servers have renewed the lease, for a request that was sent at this time.
func (l *Lock) confirm(sent time.Time) (wasInJeopardy bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	wasInJeopardy = l.jeopardy
	l.confirmed, l.jeopardy, l.refused = sent, false, nil
	return wasInJeopardy
}

// renew confirms the lease once, or ends the lock.
func (l *Lock) renew() {
	expiry := l.expiry()
	ctx, cancel := context.WithDeadline(l.held, expiry)
	var clock sync.WaitGroup
	defer clock.Wait()
	defer cancel()
	clock.Go(func() {
		for sleep(ctx, clockCheck) == nil {
			_ = l.Err() // ends a lock that has expired during sleep
		}
	})
	for {
		sent, err := l.askForRenewal(ctx)
		switch {
		case err == nil:
			if l.confirm(sent) {
				l.callOnStatus()
			}
			return
		case saysLost(err):
			l.end(err)
			return
		}
		if isFinalRefusal(err) || errors.As(err, new(*TokenError)) {
			l.mu.Lock()
			l.refused = err
			l.mu.Unlock()
		}
		if ctx.Err() == nil {
			l.endanger()
		}
		if sleep(ctx, min(l.lease/12, time.Second)) != nil {
			if l.held.Err() == nil {
				l.expire()
			}
			return
		}
	}
}

// askForRenewal returns when the request was sent that has confirmed the lease.
func (l *Lock) askForRenewal(ctx context.Context) (sent time.Time, err error) {
	if k, ok := l.keeper.(httpKeeper); ok {
		return k.renew(ctx, l)
	}
	attempt, done := context.WithTimeout(ctx, l.lease/3) // a shorter attempt loses more locks on an overloaded node
	defer done()
	sent = time.Now()
	return sent, l.keeper.confirm(attempt, l)
}

// endanger notes that a renewal is overdue. Only the goroutine that renews the lock may call it.
func (l *Lock) endanger() {
	l.mu.Lock()
	isNews := !l.jeopardy && l.held.Err() == nil
	l.jeopardy = true
	l.mu.Unlock()
	if isNews {
		l.callOnStatus()
	}
}

// saysLost reports whether err says for certain that a lock is not held any more, or that it cannot be renewed again.
func saysLost(err error) bool {
	if isStop(err) {
		return true
	}
	var e *wire.Error
	if !errors.As(err, &e) {
		return errors.Is(err, ErrClosed)
	}
	switch e.Code {
	case wire.NotHolder, wire.NotFound, wire.NoSession, wire.SessionEnded, wire.StaleFence:
		return true
	}
	return false
}
