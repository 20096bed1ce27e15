package client

import (
	"context"
	"errors"
	"time"

	"conclave/client/wire"
)

// roomKeeper keeps a lock of the room's peer. If the servers confirm that the lock is held, it lasts from then on at
// least for the peer's grace, or for its TTL if that is shorter.
type roomKeeper struct {
	r              *Room
	bound          bool          // the lock has no TTL
	outlastsDetach bool          // the servers may keep it when the connection breaks, if only because they do not notice
	delay          time.Duration // of LockDelay
}

// confirm takes no place in the window: it must not wait behind many writes, and the servers do not
// remember it.
func (k *roomKeeper) confirm(ctx context.Context, l *Lock) error {
	if k.bound {
		// A peer that has lost its rights to the key may not validate. A renewal also shows that the lock is held.
		if err := k.ask(ctx, "validate", l); !errors.Is(err, ErrForbidden) {
			return err
		}
	}
	return k.ask(ctx, "renew", l)
}

func (k *roomKeeper) ask(ctx context.Context, do string, l *Lock) error {
	req, err := newRequest(do, fenced{do, l.store, l.key, l.fence})
	if err != nil {
		return err
	}
	req.read = true
	ok := wire.Valid{Valid: true} // a renewal that is answered is valid
	if err := k.r.run(ctx, req, &ok); err != nil {
		return err
	}
	if !ok.Valid {
		over := wire.Errorf(wire.NotHolder, "the lock is not held with fence %d any more", l.fence)
		if ok.Reason != "" {
			over.With("reason", ok.Reason)
		}
		return over
	}
	return nil
}

// release releases the lock. No other goroutine of this room gets its turn until the servers have
// answered.
func (k *roomKeeper) release(ctx context.Context, l *Lock) error {
	r, name := k.r, lockName{l.store, l.key}
	r.mu.Lock()
	delete(r.locks, l)
	r.mu.Unlock()
	body := fenced{"release", l.store, l.key, l.fence}
	err := r.do(ctx, "release", body, nil)
	var interrupted *InterruptedError
	if errors.As(err, &interrupted) && r.Err() == nil {
		r.background(func() {
			_ = r.do(r.ctx, "release", body, nil)
			r.giveTurn(name)
		})
		return err
	}
	r.giveTurn(name)
	return err
}

// forget ends the turn of a lost lock. If only this process says that the lock is lost, because the program slept for
// example, the servers may still keep it: a new leader even extends a TTL. Then it is released first, after the time for
// which it should keep others out.
func (k *roomKeeper) forget(l *Lock) {
	r := k.r
	r.mu.Lock()
	delete(r.locks, l)
	r.mu.Unlock()
	mayRemain := errors.Is(l.Err(), ErrExpired) || k.outlastsDetach && errors.Is(l.Err(), errDetached)
	if mayRemain && r.background(func() {
		_ = sleep(r.ctx, k.delay)
		_ = k.release(r.ctx, l)
	}) {
		return
	}
	r.giveTurn(lockName{l.store, l.key})
}

func (k *roomKeeper) put(ctx context.Context, l *Lock, value any, opts []WriteOption) (*Written, error) {
	return k.r.Put(ctx, l.key, value, append(opts[:len(opts):len(opts)], InStore(l.store), Under(l))...)
}
