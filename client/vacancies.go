package client

import (
	"math/rand/v2"
	"slices"
	"time"
)

const (
	// The pauses before a replica asks for a room again. Each doubles when it is repeated.
	pauseAfterRefusal = 250 * time.Millisecond
	pauseAfterPass    = time.Second
	longestRoomPause  = 30 * time.Second
	// healthyRun is how long a handler must run to reset the pause after a pass.
	healthyRun = time.Minute

	// A replica waits before it asks. The random part lets most replicas see the winner's grant instead of asking too,
	// and the part that grows with the load outweighs a shorter distance to the cluster.
	longestJitter = 250 * time.Millisecond
	waitWhenFull  = 200 * time.Millisecond
	// With more vacant rooms than this, replicas seldom choose the same one, so they do not wait.
	fewVacancies = 16
	// overdueAfter is when a room without a handler goes first, and when an obstacle is logged.
	overdueAfter = 10 * time.Second
)

// turnOutcome says how a replica's turn in a room has ended.
type turnOutcome int

const (
	turnRefused turnOutcome = iota // it has not got the lock, or the condition no longer holds
	turnStopped                    // the handler was told to stop, or has not started
	turnPassed                     // the handler has returned by itself
	turnEnded                      // the room has ended, which the watch may not show yet
)

// vacancies knows which rooms a replica may ask for, from a watch of the lock and the condition. No step takes longer
// with more rooms. Its caller serializes the calls.
type vacancies struct {
	key       string
	when      roomCondition
	update    func(change func()) // serializes the changes of timers
	onOverdue func(*sharedRoom)

	sessions map[string]*sharedRoom // the live ones
	// The rooms that wait, and have neither a turn nor a pause.
	recent, overdue roomPool
	// How many rooms wait for a handler, and how many of those are overdue.
	waiting, waitingLong int
}

type sharedRoom struct {
	name, session string
	isFree        bool // the watch shows no holder
	hasEnded      bool
	unmet         unmetKeys
	turn          *tenure   // nil without one
	startedAt     time.Time // of the turn's handler; zero until then

	pool      *roomPool // nil if the replica may not ask for it
	index     int       // in pool
	askAt     time.Time // when a replica without load asks for it
	waits     bool      // it needs a handler, and has none
	isOverdue bool
	deadline  alarm // makes it overdue
	pause     alarm

	refusals int   // the failed requests since the lock has last changed
	refusal  error // why the last turn had no handler, or nil
	passes   int   // how often the handler has returned by itself

	loggedRefusal, loggedPause bool // since the last healthy run
}

// note applies an update of the watch.
func (v *vacancies) note(u RoomUpdate) {
	if u.Session == "" {
		return
	}
	room := v.sessions[u.Session]
	if room == nil {
		room = &sharedRoom{name: u.Room, session: u.Session, isFree: true, unmet: v.when.in(nil)}
		v.sessions[u.Session] = room
	}
	if u.Snapshot != nil {
		room.setFree(!slices.ContainsFunc(u.Snapshot.Locks, func(l LockInfo) bool {
			return l.Key == v.key && len(l.Holders) > 0
		}))
		room.unmet = v.when.in(u.Snapshot.Stores[storeName("")])
	}
	for _, e := range u.Events {
		switch {
		case e.Type == EventLock && e.Key == v.key && e.State != LockQueue:
			room.setFree(e.State != LockAcquired)
		case e.Type == EventPut:
			room.unmet = v.when.after(room.unmet, e.Key, e.Value)
		case e.Type == EventDelete:
			room.unmet = v.when.after(room.unmet, e.Key, nil)
		}
	}
	if u.Ended {
		delete(v.sessions, u.Session)
		room.hasEnded = true
		room.pause.stop()
		if room.turn != nil {
			room.turn.roomEnded()
		}
	}
	v.file(room)
}

// choose returns a random room among those whose wait is over, for a replica that uses this share of its capacity.
// Without one, it returns how long the shortest wait lasts, or 0 if no room is vacant.
func (v *vacancies) choose(share float64) (_ *sharedRoom, shortest time.Duration) {
	switch {
	case len(v.overdue) > 0:
		return v.overdue.random(), 0
	case len(v.recent) > fewVacancies:
		return v.recent.random(), 0
	}
	var due roomPool
	for _, room := range v.recent {
		left := time.Until(room.askAt) + time.Duration(share*float64(waitWhenFull))
		if left <= 0 {
			due = append(due, room)
		} else if shortest == 0 || left < shortest {
			shortest = left
		}
	}
	if len(due) > 0 {
		return due.random(), 0
	}
	return nil, shortest
}

// take begins a turn.
func (v *vacancies) take(room *sharedRoom, turn *tenure) {
	room.turn = turn
	v.file(room)
}

// start notes that the handler of a turn runs.
func (v *vacancies) start(room *sharedRoom) {
	room.startedAt = time.Now()
	v.file(room)
}

// giveBack ends a turn.
func (v *vacancies) giveBack(room *sharedRoom, outcome turnOutcome, refusal error) {
	if !room.startedAt.IsZero() && time.Since(room.startedAt) >= healthyRun {
		room.passes, room.loggedRefusal, room.loggedPause = 0, false, false
	}
	room.turn, room.startedAt, room.refusal = nil, time.Time{}, refusal
	room.hasEnded = room.hasEnded || outcome == turnEnded
	pause := func(first time.Duration, times int) {
		room.pause.set(min(first<<min(times, 10), longestRoomPause), v.update, func() { v.file(room) })
	}
	switch {
	case room.hasEnded:
	case outcome == turnPassed:
		pause(pauseAfterPass, room.passes)
		room.passes++
		room.refusals = 0
	case outcome == turnRefused && room.isFree: // the watch is behind, or the request has failed
		pause(pauseAfterRefusal, room.refusals)
		room.refusals++
	}
	v.file(room)
}

// file puts a room into the pool that its state calls for.
func (v *vacancies) file(room *sharedRoom) {
	v.setWaiting(room, !room.hasEnded && room.unmet == 0 && room.startedAt.IsZero() && (room.isFree || room.turn != nil))
	var pool *roomPool
	switch {
	case !room.waits || room.turn != nil || room.pause.isSet():
	case room.isOverdue:
		pool = &v.overdue
	default:
		pool = &v.recent
	}
	if pool == room.pool {
		return
	}
	if room.pool != nil {
		room.pool.remove(room)
	}
	room.pool = pool
	if pool != nil {
		room.index, room.askAt = len(*pool), time.Now().Add(rand.N(longestJitter))
		*pool = append(*pool, room)
	}
}

func (v *vacancies) setWaiting(room *sharedRoom, waits bool) {
	switch {
	case waits == room.waits:
	case waits:
		v.waiting++
		room.deadline.set(overdueAfter, v.update, func() {
			room.isOverdue = true
			v.waitingLong++
			v.file(room)
			v.onOverdue(room)
		})
	default:
		v.waiting--
		if room.isOverdue {
			v.waitingLong--
		}
		room.isOverdue = false
		room.deadline.stop()
	}
	room.waits = waits
}

func (v *vacancies) stopTimers() {
	for _, room := range v.sessions {
		room.pause.stop()
		room.deadline.stop()
	}
}

// setFree records news of the lock, which ends the pause after a refusal.
func (r *sharedRoom) setFree(isFree bool) {
	if r.refusals > 0 {
		r.pause.stop()
		r.refusal = nil
	}
	r.isFree, r.refusals = isFree, 0
}

// roomPool is a set of rooms in no order.
type roomPool []*sharedRoom

func (p *roomPool) random() *sharedRoom { return (*p)[rand.N(len(*p))] }

func (p *roomPool) remove(room *sharedRoom) {
	rooms, last := *p, len(*p)-1
	rooms[room.index], rooms[last].index = rooms[last], room.index
	*p = slices.Delete(rooms, last, last+1)
}

// alarm is a timer whose function runs as a change through update, and never after stop. The zero value is not set.
type alarm struct{ timer *time.Timer }

func (a *alarm) set(d time.Duration, update func(change func()), ring func()) {
	a.stop()
	var timer *time.Timer
	timer = time.AfterFunc(d, func() {
		update(func() {
			if a.timer == timer {
				a.timer = nil
				ring()
			}
		})
	})
	a.timer = timer
}

func (a *alarm) isSet() bool { return a.timer != nil }

func (a *alarm) stop() {
	if a.timer != nil {
		a.timer.Stop()
		a.timer = nil
	}
}
