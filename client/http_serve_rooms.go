package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"conclave/client/wire"
)

const (
	// ownerTTL is how long a room waits for a replica that has died.
	ownerTTL = 3 * time.Second
	// maxAsking limits the requests for locks in flight. Hundreds at once would delay the renewals of the held ones, and
	// most would go to rooms that another replica has just taken.
	maxAsking = 16
)

// RoomHandler serves a room, and makes all its changes through held. It must return when ctx ends.
type RoomHandler func(ctx context.Context, room string, held *Fenced) error

// ServeOptions are the settings of ServeRooms.
type ServeOptions struct {
	// Capacity is the maximum number of rooms that this replica serves at once. It must be at least 1.
	Capacity int
	// Key is the key of the lock in each room; "" means "owner".
	Key string
	// Drain, once it is closed, makes the replica take no more rooms. ServeRooms returns nil when the handlers that are
	// running have finished.
	Drain <-chan struct{}
}

// ServeRooms shares the live rooms whose names begin with prefix among all replicas that call it. Each room has one
// handler, which runs under a Passive lock. If a replica dies or pauses, one with space takes over within 5 s.
//
// A handler's context ends when its room ends, its lock is lost, or ctx ends. A handler that returns or panics before
// that passes the room on, and this replica waits for 1 to 30 s before it takes that room again. Errors go to
// Config.Logger, or without one to slog.Default. ServeRooms never ends a room: a handler does that with Fenced.EndRoom.
//
// Unless it is drained, it runs until ctx ends, the client is closed or a server refuses its watch, and returns that
// error. All handlers have returned by then, and unless the client was closed, their locks are released.
func (h *HTTP) ServeRooms(ctx context.Context, prefix string, handler RoomHandler, opts ServeOptions) error {
	switch {
	case prefix == "":
		return wire.Errorf(wire.BadRequest, "the prefix of the rooms is empty")
	case handler == nil:
		return wire.Errorf(wire.BadRequest, "the handler is nil")
	case opts.Capacity < 1:
		return wire.Errorf(wire.BadRequest, "Capacity must be at least 1, not %d", opts.Capacity)
	case strings.Contains(opts.Key, "*"):
		return wire.Errorf(wire.BadRequest, `Key must not have a "*"`)
	}
	opts.Key = cmp.Or(opts.Key, "owner")
	r := &replica{h: h, handler: handler, opts: opts, log: cmp.Or(h.cfg.Logger, slog.Default())}
	r.rooms = &vacancies{sessions: map[string]*sharedRoom{}}
	return r.run(ctx, prefix)
}

// replica is one call of ServeRooms (O1 to O4 of writing-a-client.md).
type replica struct {
	h       *HTTP
	handler RoomHandler
	opts    ServeOptions
	log     *slog.Logger
	turns   sync.WaitGroup // the calls of serve, which begin only under mu

	mu      sync.Mutex
	rooms   *vacancies // guarded by mu
	serving int        // the rooms whose lock this replica holds or asks for; guarded by mu
	asking  int        // the requests for locks in flight; guarded by mu
}

func (r *replica) run(ctx context.Context, prefix string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer context.AfterFunc(r.h.ctx, func() { cancel(ErrClosed) })()
	var watch sync.WaitGroup
	watch.Go(func() {
		for u, err := range r.h.WatchRooms(ctx, prefix, Keys(r.opts.Key)) {
			if err != nil {
				cancel(err)
				return
			}
			r.update(ctx, func() { r.rooms.note(u) })
		}
	})
	select {
	case <-ctx.Done():
	case <-r.opts.Drain:
	}
	r.update(ctx, func() {}) // waits for an update that may still be starting turns
	r.turns.Wait()
	err := context.Cause(ctx)
	cancel(nil)
	watch.Wait()
	r.update(ctx, r.rooms.endPauses)
	return err
}

// update makes a change under mu, and then asks for vacant rooms while there is space.
func (r *replica) update(ctx context.Context, change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
	for len(r.rooms.vacant) > 0 && r.serving < r.opts.Capacity && r.asking < maxAsking && r.takesRooms(ctx) {
		turn, stop := context.WithCancelCause(ctx)
		room := r.rooms.take(stop)
		r.serving++
		r.asking++
		r.turns.Go(func() {
			defer stop(nil)
			r.serve(ctx, turn, room)
		})
	}
}

func (r *replica) takesRooms(ctx context.Context) bool {
	select {
	case <-r.opts.Drain:
		return false
	default:
		return ctx.Err() == nil
	}
}

// serve runs the handler under the room's lock, unless another replica was faster. turn ends with ctx or the room.
func (r *replica) serve(ctx, turn context.Context, room *sharedRoom) {
	outcome := turnRefused
	defer r.update(ctx, func() { // also after runtime.Goexit
		r.serving--
		if outcome == turnRefused {
			r.asking--
		}
		r.rooms.giveBack(room, outcome, func(change func()) { r.update(ctx, change) })
	})
	err := r.h.WithFencedLock(turn, room.name, r.opts.Key, func(locked context.Context, held *Fenced) error {
		outcome = turnStopped
		r.update(ctx, func() { r.asking-- })
		if r.takesRooms(locked) {
			outcome = turnPassed // unless the handler returns
			outcome = r.handle(locked, room.name, held)
		}
		return nil
	}, Passive(), InSession(room.session), TTL(ownerTTL), Wait(0))
	isExpected := errors.Is(err, ErrLocked) || errors.Is(err, ErrNoSession) || errors.Is(err, ErrSessionEnded)
	switch {
	case err == nil || isExpected || turn.Err() != nil:
	case outcome == turnRefused:
		r.log.Warn("cannot take a room", "room", room.name, "err", err)
	default:
		r.log.Warn("lost a room", "room", room.name, "err", err)
	}
}

func (r *replica) handle(ctx context.Context, room string, held *Fenced) turnOutcome {
	err := r.callHandler(ctx, room, held)
	isStopped := ctx.Err() != nil
	reportsStop := isStopped &&
		(errors.Is(err, ctx.Err()) || errors.Is(err, context.Cause(ctx)) || errors.Is(err, ErrStaleFence))
	if err != nil && !reportsStop {
		r.log.Error("the handler of a room has failed", "room", room, "err", err)
	}
	if isStopped {
		return turnStopped
	}
	return turnPassed
}

// callHandler turns a panic into an error, so that one room cannot take the replica's other rooms with it.
func (r *replica) callHandler(ctx context.Context, room string, held *Fenced) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	return r.handler(ctx, room, held)
}
