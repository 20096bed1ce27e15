package client

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"

	"conclave/client/wire"
)

// maxAsking limits the requests for locks in flight. Hundreds at once would delay the renewals of the held ones, and
// most would go to rooms that another replica has just taken.
const maxAsking = 16

// replica is one call of ServeRooms (O1 to O6 of writing-a-client.md).
type replica struct {
	h       *HTTP
	handler RoomHandler
	opts    ServeOptions
	when    roomCondition
	log     *slog.Logger
	ctx     context.Context // ends when all handlers must stop
	cancel  context.CancelCauseFunc
	turns   sync.WaitGroup // the calls of serve, which begin only under mu
	changed chan struct{}  // the load may have changed

	mu        sync.Mutex // guards the rest
	rooms     *vacancies
	serving   int      // the handlers that run, or whose locks are being released
	asking    int      // the turns whose handlers have not started
	isSynced  bool     // the watch has shown all rooms
	wake      alarm    // ends the shortest wait before a request
	obstacles []string // to all rooms, which were logged since none was overdue
}

func (r *replica) run(ctx context.Context, prefix string) error {
	r.ctx, r.cancel = context.WithCancelCause(ctx)
	defer context.AfterFunc(r.h.ctx, func() { r.cancel(ErrClosed) })()
	r.rooms = &vacancies{
		key: r.opts.Key, when: r.when, update: r.update, onOverdue: r.logOverdue, sessions: map[string]*sharedRoom{},
	}
	r.changed = make(chan struct{}, 1)
	finished := make(chan struct{})
	var background sync.WaitGroup
	background.Go(func() { r.follow(prefix) })
	if r.opts.OnLoad != nil {
		background.Go(func() { r.reportLoads(finished) })
	}
	select {
	case <-r.ctx.Done():
	case <-r.opts.Drain:
	}
	r.update(func() {}) // waits for an update that may still be starting turns
	r.turns.Wait()
	err := context.Cause(r.ctx)
	r.cancel(nil)
	close(finished)
	background.Wait()
	r.update(func() {
		r.rooms.stopTimers()
		r.wake.stop()
	})
	return err
}

func (r *replica) follow(prefix string) {
	outages := newOutageLog(r.ctx, func(err error) { r.log.Warn("cannot watch the rooms, and keeps trying", "err", err) })
	defer outages.stop()
	keys := Keys(append([]string{r.opts.Key}, r.when.keys...)...)
	for u, err := range r.h.watchRooms(r.ctx, prefix, []Filter{keys}, nil, outages) {
		if err != nil {
			r.cancel(err)
			return
		}
		r.update(func() {
			r.isSynced = r.isSynced || u.Synced
			r.rooms.note(u)
		})
	}
}

func (r *replica) reportLoads(finished <-chan struct{}) {
	last := Load{Serving: -1}
	for isLast := false; !isLast; {
		select {
		case <-r.changed:
		case <-finished:
			isLast = true
		}
		r.mu.Lock()
		load, isKnown := Load{r.serving, r.rooms.waiting}, r.isSynced
		r.mu.Unlock()
		if isKnown && load != last {
			last = load
			r.opts.OnLoad(load)
		}
	}
}

// update makes a change under mu, and then asks for vacant rooms while there is space.
func (r *replica) update(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
	for !r.isFull() && r.asking < maxAsking && r.takesRooms() {
		room, wait := r.rooms.choose(float64(r.serving+r.asking) / float64(r.opts.Capacity))
		if room == nil {
			if wait > 0 {
				r.wake.set(wait, r.update, func() {})
			}
			break
		}
		turn := newTenure(r.ctx, r.h, room.name, room.session, r.log)
		r.rooms.take(room, turn)
		r.asking++
		r.turns.Go(func() { r.serve(room, turn) })
	}
	if r.rooms.waitingLong == 0 {
		r.obstacles = nil
	}
	select {
	case r.changed <- struct{}{}:
	default:
	}
}

func (r *replica) isFull() bool { return r.serving+r.asking >= r.opts.Capacity }

func (r *replica) takesRooms() bool {
	select {
	case <-r.opts.Drain:
		return false
	default:
		return r.ctx.Err() == nil
	}
}

// serve runs the handler under the room's lock, unless another replica was faster.
func (r *replica) serve(room *sharedRoom, turn *tenure) {
	outcome, hasStarted := turnRefused, false
	var refusal error
	defer r.update(func() { // also after runtime.Goexit
		if hasStarted {
			r.serving--
		} else {
			r.asking--
		}
		if turn.hasRoomEnded() || saysRoomEnded(refusal) {
			outcome, refusal = turnEnded, nil
		}
		r.rooms.giveBack(room, outcome, refusal)
		r.noteRefusal(room, refusal)
	})
	defer turn.finish()
	refusal = turn.acquire(r.opts.Key, TTL(r.opts.TTL), LockData(map[string]string{"replica": r.opts.Name}))
	if refusal != nil {
		return
	}
	holds, refusal := r.when.holdsNow(turn.ctx, r.h, room.name, room.session)
	switch {
	case !r.takesRooms() || turn.ctx.Err() != nil:
		outcome, refusal = turnStopped, nil
	case refusal != nil:
		outcome = turnPassed // the events of this grant would end the pause after a refusal
	case holds:
		r.update(func() {
			r.asking--
			r.serving++
			r.rooms.start(room)
		})
		outcome, hasStarted = turnPassed, true
		if turn.run(r.handler) {
			outcome = turnStopped
		}
	}
}

// noteRefusal ends the call if no room can be served, and otherwise logs what is no ordinary race.
func (r *replica) noteRefusal(room *sharedRoom, refusal error) {
	e, isRefusal := errors.AsType[*wire.Error](refusal)
	switch {
	case refusal == nil || errors.Is(refusal, ErrLocked) || r.ctx.Err() != nil:
	case isRefusal && e.Details["reason"] == "rules":
		r.cancel(refusal)
	default:
		r.logRefusal(room)
	}
}

func (r *replica) logRefusal(room *sharedRoom) {
	if !room.loggedRefusal {
		room.loggedRefusal = true
		r.log.Warn("cannot take a room", "room", room.name, "err", room.refusal)
	}
}

// logOverdue says why a room has had no handler for a while.
func (r *replica) logOverdue(room *sharedRoom) {
	const nobody = "a room has had no handler for 10 s: "
	obstacle := "the requests for locks are slow"
	switch {
	case r.ctx.Err() != nil:
		return
	case !r.takesRooms():
		obstacle = "this replica is draining"
	case room.refusal != nil:
		r.logRefusal(room)
		return
	case room.pause.isSet():
		if !room.loggedPause {
			r.log.Warn(nobody+"its handler keeps returning or failing", "room", room.name)
		}
		room.loggedPause = true
		return
	case room.turn == nil && r.isFull():
		obstacle = "this replica is full"
	}
	if !slices.Contains(r.obstacles, obstacle) {
		r.obstacles = append(r.obstacles, obstacle)
		r.log.Warn(nobody+obstacle, "room", room.name)
	}
}
