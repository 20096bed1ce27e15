package client

import (
	"container/list"
	"context"
	"net/http"
	"strings"
	"sync"
	"time"

	"conclave/client/wire"
)

const (
	// maxInFlight bounds the requests of one callQueue that are in flight, and so their connections. It is the largest
	// backlog that a node never takes for an overload. A lower bound would limit the rate of a distant client.
	maxInFlight = 256
	// maxStarted bounds the calls of one roomQueue that are in flight or between two attempts. Without it, an outage
	// would let all queued writes start, and the cluster would have to store a record for each.
	maxStarted = 2 * maxInFlight
	// timeToRespond is how long before its deadline a call leaves the queue, or half of its time if that is less. Sent
	// any later, it would risk an unknown outcome.
	timeToRespond = 2 * time.Second
)

// callQueue hands out the slots for requests. Retries and releases get them first. Then the rooms' queues take turns,
// each with its oldest call. The zero value is ready for use.
type callQueue struct {
	mu       sync.Mutex // guards all fields, and those of its rooms and tickets
	inFlight int
	urgent   list.List             // of *ticket: retries and releases
	turns    []*roomQueue          // those that may start a call, next one first
	rooms    map[string]*roomQueue // only those with calls
}

// roomQueue has one kind of calls to one room: its reads, its acquires, its writes under a lock, or its other writes.
// So an import delays only the last kind.
type roomQueue struct {
	name    string
	waiting list.List // of *ticket: the calls that have not had a slot yet
	started int       // the calls that have had one, and have not ended
	inTurns bool
}

// ticket is one call's claim to slots. A nil ticket belongs to a call that does not queue, and never waits.
type ticket struct {
	queue   *callQueue
	name    string        // of its roomQueue
	room    *roomQueue    // nil until the call asks for a slot
	started bool          // it counts in room.started; a release begins so, in a room of its own
	granted chan struct{} // closed when it gets the slot that it has last asked for
}

// ticketFor returns nil unless the call is about keys or locks, and does not wait for a lock. Renewals have slots of
// their own, because they bypass the log, and must get through while all writes are stalled.
func (h *HTTP) ticketFor(c *call) *ticket {
	room, route := c.inRoom()
	ofLock := strings.HasPrefix(route, "locks/")
	if c.wait > 0 || route != "txn" && !strings.HasPrefix(route, "stores/") && !ofLock {
		return nil
	}
	c.kind = writes
	switch {
	case ofLock && c.method == http.MethodPut:
		c.kind = renewals
		return &ticket{queue: &h.renewals, name: room}
	case ofLock && c.method == http.MethodDelete || c.releases:
		c.kind = releases
		return &ticket{queue: &h.queue, room: &roomQueue{started: 1}, started: true}
	case c.method == http.MethodGet || c.onlyReads:
		c.kind = readKind(c, route)
		room += "/reads"
	case c.acquires:
		room += "/acquires"
	case c.query.Has("owner"):
		room += "/locked"
	}
	return &ticket{queue: &h.queue, name: room}
}

// takeSlot waits for a slot. It returns ErrUnavailable at giveUp, and context.DeadlineExceeded as soon as ctx has too
// little time left for a request.
func (t *ticket) takeSlot(ctx context.Context, giveUp time.Time) error {
	if t == nil {
		return nil
	}
	withdraw := t.ask()
	select {
	case <-t.granted:
		return nil
	default:
	}
	if deadline, ok := ctx.Deadline(); ok {
		var cancel func()
		ctx, cancel = context.WithDeadline(ctx, deadline.Add(-min(timeToRespond, time.Until(deadline)/2)))
		defer cancel()
	}
	timer := time.NewTimer(time.Until(giveUp))
	defer timer.Stop()
	select {
	case <-t.granted:
		return nil
	case <-timer.C:
		withdraw()
		return tooManyCalls()
	case <-ctx.Done():
		withdraw()
		return ctx.Err()
	}
}

func tooManyCalls() error {
	return wire.Errorf(wire.Unavailable,
		"too many calls were started at once, and this one timed out in the client's queue; the nodes may be slow or down")
}

// ask puts the call in line. withdraw takes it out again, or frees the slot that it has got meanwhile.
func (t *ticket) ask() (withdraw func()) {
	q := t.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	line := &q.urgent
	if !t.started {
		t.room = q.roomNamed(t.name)
		line = &t.room.waiting
	}
	t.granted = make(chan struct{})
	element := line.PushBack(t)
	q.offerTurn(t.room)
	q.grant()
	return func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		select {
		case <-t.granted:
			q.inFlight--
			q.grant()
		default:
			line.Remove(element)
		}
	}
}

// freeSlot follows each attempt.
func (t *ticket) freeSlot() {
	if t == nil {
		return
	}
	t.queue.mu.Lock()
	defer t.queue.mu.Unlock()
	t.queue.inFlight--
	t.queue.grant()
}

// end follows the whole call.
func (t *ticket) end() {
	if t == nil {
		return
	}
	q, room := t.queue, t.room
	q.mu.Lock()
	defer q.mu.Unlock()
	if t.started {
		room.started--
	}
	if room.started == 0 && room.waiting.Len() == 0 && q.rooms[room.name] == room {
		delete(q.rooms, room.name)
	}
	q.offerTurn(room)
	q.grant()
}

// roomNamed returns a room's queue, which it creates if necessary. The caller holds mu.
func (q *callQueue) roomNamed(name string) *roomQueue {
	if q.rooms == nil {
		q.rooms = map[string]*roomQueue{}
	}
	if q.rooms[name] == nil {
		q.rooms[name] = &roomQueue{name: name}
	}
	return q.rooms[name]
}

// offerTurn puts a room in line if it may start a call. The caller holds mu.
func (q *callQueue) offerTurn(room *roomQueue) {
	if !room.inTurns && room.waiting.Len() > 0 && room.started < maxStarted {
		room.inTurns = true
		q.turns = append(q.turns, room)
	}
}

// grant hands out the free slots. The caller holds mu.
func (q *callQueue) grant() {
	for q.inFlight < maxInFlight {
		t := q.next()
		if t == nil {
			return
		}
		q.inFlight++
		close(t.granted)
	}
}

// next takes the next call out of the queue, or returns nil. The caller holds mu.
func (q *callQueue) next() *ticket {
	if first := q.urgent.Front(); first != nil {
		return q.urgent.Remove(first).(*ticket)
	}
	for len(q.turns) > 0 {
		room := q.turns[0]
		q.turns = q.turns[1:]
		room.inTurns = false
		if first := room.waiting.Front(); first != nil {
			t := room.waiting.Remove(first).(*ticket)
			t.started = true
			room.started++
			q.offerTurn(room)
			return t
		}
	}
	return nil
}
