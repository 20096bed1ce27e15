package client

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"

	"conclave/client/wire"
)

const (
	// afterOwnEnd is how long a handler may go on after it has ended its room.
	afterOwnEnd = 30 * time.Second
	// longestLookup bounds the read that tells an ended room from a lost lock.
	longestLookup = time.Second
)

// tenure is a replica's turn in one room, from the request for its lock to the release. It decides when the handler
// must stop (O2 of writing-a-client.md).
type tenure struct {
	h             *HTTP
	room, session string
	log           *slog.Logger
	ctx           context.Context // the handler's
	stop          context.CancelCauseFunc
	failure       error // of the handler; only the turn's goroutine uses it

	mu      sync.Mutex // guards the rest
	lock    *Lock      // nil until it is granted, and then never changes
	state   tenureState
	ending  int  // the handler's own requests to end the room that are in flight
	sawEnd  bool // the room has ended while one of them was in flight
	running bool // the handler runs
	timer   alarm
}

type tenureState int

const (
	tenureHeld tenureState = iota // or not granted yet
	tenureLost
	tenureRoomEnded
	tenureEndedByHandler
)

func newTenure(ctx context.Context, h *HTTP, room, session string, log *slog.Logger) *tenure {
	t := &tenure{h: h, room: room, session: session, log: log.With("room", room)}
	t.ctx, t.stop = context.WithCancelCause(ctx)
	return t
}

func errRoomEnded() error { return wire.Errorf(wire.SessionEnded, "the room's session has ended") }

func saysRoomEnded(err error) bool {
	return errors.Is(err, ErrNoSession) || errors.Is(err, ErrSessionEnded)
}

func (t *tenure) update(change func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change()
}

func (t *tenure) acquire(key string, opts ...LockOption) error {
	l, err := t.h.TryLock(t.ctx, t.room, key, append(opts, Passive(), InSession(t.session))...)
	if err != nil {
		return err
	}
	t.update(func() { t.lock = l })
	context.AfterFunc(l.held, func() { t.lockEnded(l.Err()) })
	return nil
}

// run calls the handler, and reports whether it was told to stop. It turns a panic into a failure, so that one room
// cannot take the replica's other rooms with it.
func (t *tenure) run(handler RoomHandler) (wasStopped bool) {
	t.update(func() { t.running = true })
	context.AfterFunc(t.ctx, func() {
		t.setTimer(overdueAfter, func() { t.log.Warn("a handler still runs 10 s after its stop, and keeps its place") })
	})
	defer func() {
		if p := recover(); p != nil {
			t.failure = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
		wasStopped = t.ctx.Err() != nil
		if wasStopped && (errors.Is(t.failure, t.ctx.Err()) || errors.Is(t.failure, context.Cause(t.ctx))) {
			t.failure = nil
		}
		t.update(func() {
			t.running = false
			t.timer.stop()
		})
	}()
	held := t.h.Fenced(t.lock)
	held.tenure = t
	name := heldKey{t.h, t.room, lockName{t.lock.store, t.lock.key}}
	t.failure = handler(name.enclose(t.ctx, t.lock), t.room, held)
	return false
}

// setTimer replaces the timer of a handler that is running.
func (t *tenure) setTimer(d time.Duration, ring func()) {
	t.update(func() {
		if t.running {
			t.timer.set(d, t.update, ring)
		}
	})
}

// finish releases the lock, and logs the handler's failure. Only the release may show that a read has failed because
// the room had ended.
func (t *tenure) finish() {
	t.stop(nil)
	if t.lock == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.ctx), t.lock.lease) // by then, it has ended by itself
	defer cancel()
	if err := t.lock.Unlock(ctx); t.lock.showsLoss(err, false) {
		t.lockEnded(err)
	}
	t.lockEnded(t.lock.Err())
	var isGone bool
	t.update(func() { isGone = t.state == tenureLost || t.state == tenureRoomEnded })
	reportsStop := isGone && (errors.Is(t.failure, ErrStaleFence) || saysRoomEnded(t.failure))
	if t.failure != nil && !reportsStop {
		t.log.Error("the handler of a room has failed", "err", t.failure)
	}
}

func (t *tenure) hasRoomEnded() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.state == tenureRoomEnded || t.state == tenureEndedByHandler
}

// roomEnded stops the handler, unless the end may be its own.
func (t *tenure) roomEnded() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sawEnd = true
	if t.ending == 0 {
		t.end(tenureRoomEnded, errRoomEnded())
	}
}

func (t *tenure) lockEnded(cause error) {
	switch {
	case errors.Is(cause, ErrReleased): // perhaps by the handler itself
		t.stop(cause)
	case saysRoomEnded(cause):
		t.roomEnded()
	case t.h.ctx.Err() != nil:
		t.update(func() { t.end(tenureLost, ErrClosed) })
	default:
		t.update(func() {
			if t.state == tenureHeld {
				t.log.Warn("lost a room", "err", cause)
			}
			t.end(tenureLost, cause)
		})
	}
}

// end records the first reason why the lock is gone, and tells the handle before the handler. The caller holds mu.
func (t *tenure) end(state tenureState, cause error) {
	if t.state != tenureHeld {
		return
	}
	t.state = state
	if t.lock != nil {
		t.lock.end(cause)
	}
	switch {
	case state != tenureEndedByHandler:
		t.stop(cause)
	case t.running && t.ctx.Err() == nil:
		t.timer.set(afterOwnEnd, t.update, func() {
			t.log.Warn("stopping a handler that still runs 30 s after it has ended its room")
			t.stop(cause)
		})
	}
}

// endRoom runs the handler's own request to end its room.
func (t *tenure) endRoom(request func() error) error {
	succeeded := false
	t.update(func() { t.ending++ })
	defer t.update(func() {
		t.ending--
		if succeeded {
			t.end(tenureEndedByHandler, errRoomEnded())
		} else if t.sawEnd && t.ending == 0 {
			t.end(tenureRoomEnded, errRoomEnded())
		}
	})
	err := request()
	succeeded = err == nil
	return err
}

// noteStaleFence stops the handler before a change returns ErrStaleFence for its lock.
func (t *tenure) noteStaleFence(err error) {
	if cause := t.lock.Err(); cause != nil {
		t.lockEnded(cause)
		return
	}
	var isEnding bool
	t.update(func() { isEnding = t.ending > 0 })
	e, _ := errors.AsType[*wire.Error](err)
	if isEnding || e == nil || e.Details["room"] != t.room || e.Details["store"] != t.lock.store ||
		e.Details["key"] != t.lock.key {
		return
	}
	ctx, cancel := context.WithTimeout(withValuesOf(t.ctx, t.lock.held), longestLookup)
	defer cancel()
	if _, readErr := t.h.readInSession(ctx, t.room, t.session, t.lock.key); saysRoomEnded(readErr) {
		err = readErr
	}
	t.lockEnded(err)
}
