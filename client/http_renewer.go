package client

import (
	"encoding/json"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"conclave/client/wire"
)

// renewer renews the locks of an HTTP together, by the rules N1 to N4 of writing-a-client.md. It is only a shortcut:
// whatever it does not renew, it hands back to the lock's own goroutine. Its timer runs only while it has locks.
type renewer struct {
	h     *HTTP
	start time.Time // the times of turns count from here

	requests atomic.Int32 // in flight, not counting repeats

	mu      sync.Mutex
	turns   map[time.Duration]map[*sharedLock]struct{} // by their time; none is empty
	timer   *time.Timer
	armed   time.Time     // when the timer was last set
	firesAt time.Duration // never if it is stopped
}

const (
	never        = time.Duration(math.MaxInt64)
	shortestStep = time.Second / 16 // between two turns
)

// sharedLock is a lock while the renewer is responsible for it.
type sharedLock struct {
	*Lock
	room  string
	alone chan struct{} // closed when the lock must renew itself
	news  chan struct{} // its jeopardy may have changed; nil if nobody asks
	turn  time.Duration // in which it was last listed; guarded by renewer.mu
	item  []byte        // its wire.Renewal, once it has been sent; only its current turn uses it
}

func newRenewer(h *HTTP) *renewer {
	return &renewer{h: h, start: time.Now(), turns: map[time.Duration]map[*sharedLock]struct{}{}, firesAt: never}
}

// keep has a lock renewed with others, until it has ended or must renew itself. It runs on the lock's goroutine.
func (r *renewer) keep(l *Lock, room string) {
	s := &sharedLock{Lock: l, room: room, alone: make(chan struct{})}
	if l.onStatus != nil {
		s.news = make(chan struct{}, 1)
	}
	r.list(s)
	defer r.unlist(s)
	for told, alone := false, false; !alone; {
		select {
		case <-l.held.Done():
			return
		case <-s.alone:
			alone = true
		case <-s.news:
		}
		if state := l.Status().State; state != LockLost && (state == LockJeopardy) != told {
			told = !told
			l.callOnStatus()
		}
	}
}

// turnStep returns the time between the turns that a lease can have. The steps are powers of two, so that locks with
// different leases share turns too. No lock is renewed more than a twelfth of its lease early.
func turnStep(lease time.Duration) time.Duration {
	step := shortestStep
	for 2*step <= lease/12 {
		step *= 2
	}
	return step
}

// list adds locks to the last turn before each is due, unless it has ended.
func (r *renewer) list(locks ...*sharedLock) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range locks {
		if s.held.Err() != nil {
			continue
		}
		left := s.untilRenewal()
		s.turn = (time.Since(r.start) + left).Truncate(turnStep(s.lease))
		if r.turns[s.turn] == nil {
			r.turns[s.turn] = map[*sharedLock]struct{}{}
		}
		r.turns[s.turn][s] = struct{}{}
		if s.turn < r.firesAt {
			r.arm(s.turn)
		}
	}
}

func (r *renewer) unlist(s *sharedLock) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.turns[s.turn], s)
	if len(r.turns[s.turn]) == 0 {
		delete(r.turns, s.turn)
	}
	if len(r.turns) == 0 && r.firesAt != never {
		r.timer.Stop()
		r.firesAt = never
	}
}

// arm sets the timer for a turn, or for the next look at the clocks. The caller holds mu.
func (r *renewer) arm(turn time.Duration) {
	if r.firesAt == never {
		r.armed = time.Now()
	}
	now := time.Since(r.start)
	r.firesAt = min(turn, now+clockCheck, r.firesAt)
	if r.timer == nil {
		r.timer = time.AfterFunc(r.firesAt-now, r.takeTurn)
	} else {
		r.timer.Reset(r.firesAt - now)
	}
}

// takeTurn renews the locks whose turn has come. After the machine has slept, that is all of them.
func (r *renewer) takeTurn() {
	r.mu.Lock()
	defer r.mu.Unlock()
	slept := requestAge(r.armed)-time.Since(r.armed) > shortestStep
	now, next := time.Since(r.start), never
	var due []*sharedLock
	for turn, locks := range r.turns {
		if turn > now && !slept {
			next = min(next, turn)
			continue
		}
		for s := range locks {
			due = append(due, s)
		}
		delete(r.turns, turn)
	}
	r.firesAt = never
	if next != never {
		r.arm(next)
	}
	switch len(due) {
	case 0:
	case 1:
		handBack(due[0])
	default:
		r.h.work.Go(func() { r.groupByToken(due) }) // the goroutines of these locks still count in that group
	}
}

// send splits locks that have one token into requests.
func (r *renewer) send(due []*sharedLock, token string) {
	due = slices.DeleteFunc(due, func(s *sharedLock) bool { return s.Err() != nil }) // the process may have been paused
	// With a token for each tenant, thousands of small requests would each take a connection. Single renewals queue.
	if len(due) == 1 || len(due) <= maxInFlight && r.requests.Load() >= maxInFlight {
		handBack(due...)
		return
	}
	for len(due) > 0 {
		n := 0
		for size := len(`{"locks":[]}`); n < len(due); n++ {
			size += len(due[n].encoded()) + len(",")
			if size > wire.MaxRenewalsBytes && n > 0 {
				break
			}
		}
		locks := due[:n:n]
		r.requests.Add(1)
		r.h.work.Go(func() {
			defer r.requests.Add(-1)
			r.renew(locks, token)
		})
		due = due[n:]
	}
}

// handBack lets locks renew themselves.
func handBack(locks ...*sharedLock) {
	for _, s := range locks {
		close(s.alone)
	}
}

func (s *sharedLock) encoded() []byte {
	if s.item == nil {
		// Strings and a number can always be encoded.
		s.item, _ = json.Marshal(wire.Renewal{Room: s.room, Store: s.store, Key: s.key, Fence: s.fence, Owner: s.owner})
	}
	return s.item
}
