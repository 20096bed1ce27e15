package webhook

import (
	"container/heap"
	"math/rand/v2"
	"slices"
	"time"

	"conclave/fsm"
)

const (
	atOnce        = 16               // requests to one receiver
	longestPause  = 10 * time.Minute // of one room
	longestSilent = time.Minute      // of a whole receiver, unless it asks for more
)

// schedule decides which notice of a webhook is sent next, and when.
//
// A room has at most one notice under way, and its own pauses. After atOnce failures in a row the receiver counts as
// down, and gets one request at a time, with growing pauses, until one succeeds. First attempts and retries are counted
// apart, and first attempts go first: results that the receiver always refuses must not delay those of other rooms.
type schedule struct {
	pause time.Duration // the first one

	rooms          map[string]*room
	ready          byDue // the rooms without a request under way
	first, retries attempts
	askedUntil     time.Time // the receiver has asked for no request before this
}

// attempts has the state of first attempts, or of retries.
type attempts struct {
	underWay  int
	failures  int // since the last success of any request
	notBefore time.Time
	probe     bool // the receiver counts as down, and nothing was sent since the last failure
}

// mostRetries is how many retries may be under way, so that those which hang leave places for first attempts.
const mostRetries = atOnce * 3 / 4

func (s *schedule) attemptsOf(r *room) *attempts {
	if r.failures == 0 {
		return &s.first
	}
	return &s.retries
}

// room has the numbers of a room's notices, the oldest first. It has at least one.
type room struct {
	name     string
	numbers  []uint64
	failures int       // of the first
	due      time.Time // zero unless the first has failed
}

func (s *schedule) add(n *fsm.Notice) {
	if r := s.rooms[n.Room]; r != nil {
		r.numbers = append(r.numbers, n.Number)
		return
	}
	r := &room{name: n.Room, numbers: []uint64{n.Number}}
	s.rooms[n.Room] = r
	heap.Push(&s.ready, r)
}

// next returns a room whose first notice is to be sent now; the caller must call advance or failed. Otherwise it
// returns when to ask again, or the zero time if that is after an answer or a new notice.
func (s *schedule) next(now time.Time) (r *room, again time.Time) {
	if len(s.ready) == 0 || s.first.underWay+s.retries.underWay >= atOnce {
		return nil, time.Time{}
	}
	a := s.attemptsOf(s.ready[0])
	if a.failures >= atOnce && a.underWay > 0 || a == &s.retries && a.underWay >= mostRetries {
		return nil, time.Time{}
	}
	for _, at := range []time.Time{s.askedUntil, a.notBefore, s.ready[0].due} {
		if at.After(now) {
			return nil, at
		}
	}
	i := 0
	if a == &s.first && a.probe {
		// The receiver may refuse only a batch of old results. Probing each of them would starve all newer ones.
		i = s.ready.newestUntried()
	}
	a.underWay++
	a.probe = false
	return heap.Remove(&s.ready, i).(*room), time.Time{}
}

// advance goes on to the room's next notice. answered is false if the first one was not sent, because it was dropped.
func (s *schedule) advance(r *room, answered bool) {
	if s.attemptsOf(r).underWay--; answered {
		s.first, s.retries = attempts{underWay: s.first.underWay}, attempts{underWay: s.retries.underWay}
	}
	if r.numbers, r.failures, r.due = r.numbers[1:], 0, (time.Time{}); len(r.numbers) == 0 {
		delete(s.rooms, r.name)
		return
	}
	heap.Push(&s.ready, r)
}

// failed plans the next attempt. wish is how long the receiver wants to be left alone.
func (s *schedule) failed(r *room, now time.Time, wish time.Duration) {
	a := s.attemptsOf(r)
	a.underWay--
	r.due = now.Add(s.grown(r.failures, longestPause))
	r.failures++
	heap.Push(&s.ready, r)
	// Requests that were already under way when the receiver went down count as one, so that the pauses begin short.
	if a.failures < atOnce || a.underWay == 0 {
		a.failures++
	}
	if a.failures >= atOnce {
		a.notBefore = now.Add(s.grown((a.failures-atOnce)/2, longestSilent))
		a.probe = true
	}
	if until := now.Add(min(wish, longestPause)); until.After(s.askedUntil) {
		s.askedUntil = until
	}
}

// grown returns the pause after some failures, less a random quarter at most.
func (s *schedule) grown(failures int, most time.Duration) time.Duration {
	d := min(s.pause<<min(failures, 20), most)
	return d - rand.N(d/4+1)
}

// forgetDropped frees the memory of notices that are no longer in the outbox.
func (s *schedule) forgetDropped(w *fsm.Webhook) {
	s.ready = slices.DeleteFunc(s.ready, func(r *room) bool {
		if w.Notice(r.numbers[0]) == nil {
			r.failures, r.due = 0, time.Time{} // the next one has not been tried
		}
		r.numbers = slices.DeleteFunc(r.numbers, func(number uint64) bool { return w.Notice(number) == nil })
		if len(r.numbers) == 0 {
			delete(s.rooms, r.name)
		}
		return len(r.numbers) == 0
	})
	heap.Init(&s.ready)
}

// byDue is a heap of rooms.
type byDue []*room

func (h byDue) Len() int      { return len(h) }
func (h byDue) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *byDue) Push(r any)   { *h = append(*h, r.(*room)) }

func (h byDue) Less(i, j int) bool {
	a, b := h[i], h[j]
	return a.due.Before(b.due) || a.due.Equal(b.due) && a.numbers[0] < b.numbers[0]
}

// newestUntried returns the index of the room with the newest first notice among those that have not failed. The top of
// the heap must be one of them.
func (h byDue) newestUntried() int {
	newest := 0
	for i, r := range h {
		if r.failures == 0 && r.numbers[0] > h[newest].numbers[0] {
			newest = i
		}
	}
	return newest
}

func (h *byDue) Pop() any {
	last := len(*h) - 1
	r := (*h)[last]
	*h = slices.Delete(*h, last, last+1)
	return r
}
