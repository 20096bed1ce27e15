package client

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"conclave/client/wire"
)

// The pauses before a replica asks for a room again. Each doubles when it is repeated.
const (
	pauseAfterRefusal = 250 * time.Millisecond
	pauseAfterPass    = time.Second
	longestRoomPause  = 30 * time.Second
)

// turnOutcome says how a replica's turn in a room has ended.
type turnOutcome int

const (
	turnRefused turnOutcome = iota // it has not got the lock
	turnStopped                    // the handler was told to stop, or has not started
	turnPassed                     // the handler has returned by itself
)

// vacancies knows which rooms a replica may ask for, from a watch of one key. No step takes longer with more rooms. Its
// caller serializes the calls.
type vacancies struct {
	sessions map[string]*sharedRoom // the live ones
	vacant   []*sharedRoom          // those that are free, and have neither a turn nor a pause
}

type sharedRoom struct {
	name, session string
	isFree        bool                    // the watch shows no holder
	index         int                     // in vacant, or -1
	stop          context.CancelCauseFunc // ends this replica's turn; nil without one
	pause         *time.Timer             // nil without one
	refusals      int                     // the failed requests since the lock has last changed
	passes        int                     // how often the handler has returned by itself
}

// note applies an update of the watch.
func (v *vacancies) note(u RoomUpdate) {
	if u.Session == "" {
		return
	}
	room := v.sessions[u.Session]
	if room == nil {
		room = &sharedRoom{name: u.Room, session: u.Session, isFree: true, index: -1}
		v.sessions[u.Session] = room
	}
	if u.Snapshot != nil {
		room.setFree(!slices.ContainsFunc(u.Snapshot.Locks, func(l LockInfo) bool { return len(l.Holders) > 0 }))
	}
	for _, e := range u.Events {
		if e.Type == EventLock && e.State != LockQueue {
			room.setFree(e.State != LockAcquired)
		}
	}
	if u.Ended {
		delete(v.sessions, u.Session)
		room.isFree = false
		room.endPause()
		if room.stop != nil {
			room.stop(wire.Errorf(wire.SessionEnded, "the room's session has ended"))
		}
	}
	v.file(room)
}

// take begins a turn in a random vacant room, so that replicas seldom ask for the same one.
func (v *vacancies) take(stop context.CancelCauseFunc) *sharedRoom {
	room := v.vacant[rand.N(len(v.vacant))]
	room.stop = stop
	v.file(room)
	return room
}

// giveBack ends a turn. If a pause follows, its end is a change that goes through update.
func (v *vacancies) giveBack(room *sharedRoom, outcome turnOutcome, update func(change func())) {
	pause := func(d time.Duration) {
		var timer *time.Timer
		timer = time.AfterFunc(d, func() {
			update(func() {
				if room.pause == timer {
					room.pause = nil
					v.file(room)
				}
			})
		})
		room.pause = timer
	}
	room.stop = nil
	switch {
	case outcome == turnPassed && v.sessions[room.session] == room:
		pause(doubled(pauseAfterPass, room.passes))
		room.passes++
		room.refusals = 0
	case outcome == turnRefused && room.isFree: // the watch is behind, or the request has failed
		pause(doubled(pauseAfterRefusal, room.refusals))
		room.refusals++
	}
	v.file(room)
}

func doubled(first time.Duration, times int) time.Duration {
	return min(first<<min(times, 10), longestRoomPause)
}

// file adds a room to the vacant ones, or removes it, according to its state.
func (v *vacancies) file(room *sharedRoom) {
	isVacant := room.isFree && room.stop == nil && room.pause == nil
	switch {
	case isVacant && room.index < 0:
		room.index = len(v.vacant)
		v.vacant = append(v.vacant, room)
	case !isVacant && room.index >= 0:
		last := len(v.vacant) - 1
		v.vacant[room.index], v.vacant[last].index = v.vacant[last], room.index
		v.vacant, room.index = slices.Delete(v.vacant, last, last+1), -1
	}
}

func (v *vacancies) endPauses() {
	for _, room := range v.sessions {
		room.endPause()
	}
}

// setFree records news of the lock, which ends the pause after a refusal.
func (r *sharedRoom) setFree(isFree bool) {
	if r.refusals > 0 {
		r.endPause()
	}
	r.isFree, r.refusals = isFree, 0
}

func (r *sharedRoom) endPause() {
	if r.pause != nil {
		r.pause.Stop()
		r.pause = nil
	}
}
