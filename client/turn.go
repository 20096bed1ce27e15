package client

import (
	"context"
	"errors"
	"time"

	"conclave/client/wire"
)

// lockName names a key, or the lock on it.
type lockName struct{ store, key string }

// turn lets one goroutine of a room at a time ask for and hold a lock. For the servers a peer is
// one owner: they would grant it a lock that it holds already.
type turn struct {
	window *window // of size 1
	users  int     // in it or waiting; the last one removes it. Guarded by mu of the Room

	// endedFence is the peer's newest grant of the lock whose end an event has reported since the last acquire was sent.
	// Guarded by mu of the Room.
	endedFence uint64

	held *Lock // the lock that the present turn has been granted, or nil. Guarded by mu of the Room

	asking *request // the last acquire of any turn. Guarded by mu of the Room
}

// turnCheck is how often a call that does not wait for the lock looks whether the goroutine before it has an outcome.
const turnCheck = 20 * time.Millisecond

// takeTurn waits until no other goroutine of the room asks for or holds the lock.
func (r *Room) takeTurn(ctx context.Context, name lockName, wait time.Duration) error {
	r.mu.Lock()
	t := r.turns[name]
	if t == nil {
		t = &turn{window: newWindow(1)}
		r.turns[name] = t
	}
	t.users++
	r.mu.Unlock()
	err := t.window.enterWithin(ctx, wait)
	for err != nil && wait <= 0 && ctx.Err() == nil && !r.isKnownHeld(t) {
		err = t.window.enterWithin(ctx, turnCheck)
	}
	if err == nil {
		return nil
	}
	isHeld := r.isKnownHeld(t)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dropTurn(name, t)
	switch {
	case ctx.Err() != nil:
		return &InterruptedError{Do: "acquire", Err: ctx.Err(), Last: r.away}
	case wait > 0 && !isHeld:
		return unansweredWait(name)
	case wait > 0:
		return wire.Errorf(wire.LockTimeout, "%q is held within this room", name.key)
	}
	return wire.Errorf(wire.Locked, "%q is held within this room", name.key).With("key", name.key).With("owner", r.peer)
}

// isKnownHeld reports whether another goroutine holds the lock, or the servers have just made it wait. If it is only
// waiting for a connection or a response, the lock may be free.
func (r *Room) isKnownHeld(t *turn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if t.held != nil { // the servers keep a lost lock during its delay
		ended := context.Cause(t.held.held)
		return ended == nil || r.conn != nil && !errors.Is(ended, ErrReleased)
	}
	return r.conn != nil && t.asking != nil && t.asking.waited && r.pending[t.asking.id] == t.asking
}

func (r *Room) giveTurn(name lockName) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if t := r.turns[name]; t != nil {
		if t.held != nil {
			r.groups.leave(t.held.group)
			t.held = nil
		}
		t.window.leave()
		r.dropTurn(name, t)
	}
}

// dropTurn removes a user of a turn. The caller holds mu.
func (r *Room) dropTurn(name lockName, t *turn) {
	if t.users--; t.users == 0 {
		delete(r.turns, name)
	}
}
