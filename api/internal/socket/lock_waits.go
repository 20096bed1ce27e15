package socket

import (
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/watch"
	"conclave/client/wire"
	"conclave/fsm"
)

// maxWaits bounds the acquires of one socket that wait for a lock.
const maxWaits = 1024

// placesEvery is the shortest time, in ms, between two looks at the places of a socket's waits. One lock's queue is
// told once a second, but a client may wait for many locks.
const placesEvery = 900

// lockWaits has the acquires of a socket that wait in a queue, and knows when to tell the client their new places. The
// zero value is ready.
type lockWaits struct {
	mu    sync.Mutex
	byID  map[uint64]*service.Wait
	moved bool  // they may have other places than the client knows
	due   bool  // the writer is to tell the client
	dueAt int64 // Unix ms; when due was last set
}

// add remembers the wait of a request, unless there are too many.
func (l *lockWaits) add(id uint64, w *service.Wait) *wire.Error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.byID) >= maxWaits {
		return protocol.OverLimit("waiting_acquires", maxWaits, int64(len(l.byID)+1))
	}
	if l.byID == nil {
		l.byID = make(map[uint64]*service.Wait)
	}
	l.byID[id] = w
	return nil
}

// get returns the wait of a request, or nil.
func (l *lockWaits) get(id uint64) *service.Wait {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byID[id]
}

// forget drops a wait that has ended.
func (l *lockWaits) forget(id uint64) {
	l.mu.Lock()
	w := l.byID[id]
	delete(l.byID, id)
	l.mu.Unlock()
	if w != nil {
		w.Forget()
	}
}

// forgetAll drops all waits, when the socket has closed.
func (l *lockWaits) forgetAll() {
	l.mu.Lock()
	all := l.byID
	l.byID = nil
	l.mu.Unlock()
	for _, w := range all {
		w.Forget()
	}
}

// noteChanges takes note of a room's changes (nil: anything may have changed), and reports whether places are due.
func (l *lockWaits) noteChanges(list []watch.RoomChange) bool {
	l.mu.Lock()
	moved := len(l.byID) > 0 &&
		(list == nil || slices.ContainsFunc(list, func(c watch.RoomChange) bool { return c.Queues }))
	l.moved = l.moved || moved
	l.mu.Unlock()
	return moved && l.markDue(time.Now().UnixMilli())
}

// markDue reports whether the writer must now be woken to tell new places.
func (l *lockWaits) markDue(now int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.moved || now-l.dueAt < placesEvery {
		return false
	}
	l.moved, l.due, l.dueAt = false, true, now
	return true
}

// takeDue returns the waits if their places are due, and otherwise nil.
func (l *lockWaits) takeDue() map[uint64]*service.Wait {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.due {
		return nil
	}
	l.due = false
	return maps.Clone(l.byID)
}

// sendPlace tells the client the place in line of an acquire.
func (w *writer) sendPlace(id uint64, wait *service.Wait, place int) error {
	wait.Told = place
	return w.send(0, func(b []byte) []byte {
		b = strconv.AppendUint(append(b, `{"id":`...), id, 10)
		b = strconv.AppendInt(append(b, `,"waiting":{"position":`...), int64(place), 10)
		return append(b, '}', '}')
	})
}

// writePlaces tells the client the places of those waits that have moved up. It leaves out waits whose first place the
// client does not know yet, and those that are over in this session: their answer follows.
func (w *writer) writePlaces(waits map[uint64]*service.Wait, session *fsm.Session) error {
	for _, id := range slices.Sorted(maps.Keys(waits)) {
		wait := waits[id]
		if place := wait.PlaceIn(session); wait.Told != 0 && place != 0 && place != wait.Told {
			if err := w.sendPlace(id, wait, place); err != nil {
				return err
			}
		}
	}
	return nil
}
