package watch

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"conclave/access"
	"conclave/api/internal/limit"
	"conclave/api/internal/service"
	"conclave/api/internal/tally"
	"conclave/fsm"
)

// feed reads the frames of one room once, on behalf of the watchers that want only a small part of them, its followers.
// It wakes a follower only for events that may concern it, and tells it which revisions it can skip. Without it, a room
// of n people who each write once would cost n² steps even if nobody were sent anything.
//
// The feed carries no events: followers pull them from the ring like all other streams. Locks are taken in the order
// shard, feed, watcher.
type feed struct {
	hub  *Hub
	node service.Node
	room string

	// The mu of the room's shard guards these two.
	others  map[Watcher]struct{} // the room's watchers that are not followers, and are woken for every change
	members int                  // the followers, including those that are being added

	pokes  atomic.Int32 // notices of changes that the feed's goroutine has not handled; it runs while there are any
	queues atomic.Bool  // one of them has changed the queue of a lock

	deltas mergedDeltas
	missed missedIndex

	mu          sync.Mutex
	rev         uint64         // all frames up to this revision have been read
	session     *fsm.Session   // as of rev, nil if the room has none
	ring        *fsm.Ring      // of session
	policy      *access.Policy // of the room, as of rev
	policiesRev uint64
	cause       cause // of the frames that it has last read
	followers   map[*follower]struct{}
	joined      int // how many followers there have been
	index       index
	cadences    map[time.Duration]*cadence // by interval
	tallies     map[tally.Scope]*sharedTally
	displaced   []*sharedTally            // see settle; guarded by the mu of the pool
	unnamed     map[*sharedTally]struct{} // those whose prefix the policy does not name: see maxRoomTallies
	counters    tally.Set
	talliesOf   map[string]int // how many each caller uses
	lastCounts  *counts        // see sharedCounts
	outdated    bool           // the room has changed since lastCounts
	epoch       int            // grows when a tally has other results at the same revision
	restUntil   time.Time      // the tallies are not ranked again before
}

// follower is a stream as its feed knows it. The feed's mu guards the fields that change.
type follower struct {
	feed      *feed
	watcher   Watcher
	number    int // in the order of joining
	cadence   *cadence
	interests []interest

	pending revisions // covers all events up to the feed's rev that may concern the stream, and that it has not taken
	due     uint64    // the stream is to send the events up to this revision; 0 while it may withhold them all

	// These are atomic so that behind.sweep needs no lock.
	counts atomic.Pointer[counts] // that the stream has not taken yet
	final  atomic.Pointer[counts] // likewise, of a session that has ended
}

// everything as follower.due means all events, however new.
const everything = math.MaxUint64

// joinFeed makes the stream a follower of its room's feed, unless it is one already.
func (s *Stream) joinFeed() {
	if s.follower != nil {
		return
	}
	shard := s.hub.shardOf(s.room)
	shard.mu.Lock()
	f := shard.feeds[s.room]
	if f == nil {
		f = newFeed(s.hub, s.room, shard.rooms[s.room])
		shard.feeds[s.room] = f
	}
	f.members++
	delete(f.others, s.watcher)
	shard.mu.Unlock()

	s.follower = &follower{feed: f, watcher: s.watcher}
	s.holds.follower.Store(s.follower)
	f.mu.Lock()
	f.followers[s.follower] = struct{}{}
	f.joined++
	s.follower.number = f.joined
	f.joinCadence(s.follower, s.options.Interval)
	f.mu.Unlock()
	s.subscribe()
}

func newFeed(hub *Hub, room string, watchers map[Watcher]struct{}) *feed {
	f := &feed{
		hub: hub, node: hub.node, room: room, others: make(map[Watcher]struct{}, len(watchers)),
		followers: map[*follower]struct{}{}, talliesOf: map[string]int{}, unnamed: map[*sharedTally]struct{}{},
		index: newIndex(), cadences: map[time.Duration]*cadence{}, tallies: map[tally.Scope]*sharedTally{},
	}
	for w := range watchers {
		f.others[w] = struct{}{}
	}
	return f
}

// leaveFeed removes a follower, and with the last one its feed.
func (h *Hub) leaveFeed(w *follower) {
	f := w.feed
	f.mu.Lock()
	f.index.set(w, nil)
	f.leaveCadence(w)
	delete(f.followers, w)
	f.mu.Unlock()

	shard := h.shardOf(f.room)
	shard.mu.Lock()
	defer shard.mu.Unlock()
	if f.members--; f.members == 0 {
		delete(shard.feeds, f.room)
		f.missed.forget()
	}
}

// subscribe tells the feed what the stream's filters select. The feed has not looked for that in the frames that it
// has already read, so the stream must read those after its cursor itself.
func (s *Stream) subscribe() {
	w, interests := s.follower, s.interests()
	f := w.feed
	f.mu.Lock()
	defer f.mu.Unlock()
	f.advance()
	f.index.set(w, interests)
	if s.Cursor < f.rev {
		f.mark(w, revisions{s.Cursor + 1, f.rev}, true)
	}
}

// skip moves the cursor past the revisions that cannot concern the stream, and returns what it is to send up to v.
// Unless all is set, that leaves out the events that wait for the end of the stream's interval.
func (s *Stream) skip(v *fsm.View, all bool) stretch {
	if s.follower == nil {
		return stretch{last: v.Rev(), reached: v.Rev()}
	}
	next := s.follower.take(v.Rev(), all)
	s.Cursor = max(s.Cursor, next.skip)
	return next
}

// poke has the feed read its room's new frames, on a goroutine of its own so that it delays no other room.
func (f *feed) poke(list []RoomChange, goroutines *sync.WaitGroup) {
	for i := range list {
		if list[i].Queues {
			f.queues.Store(true)
		}
	}
	if f.pokes.Add(1) > 1 {
		return
	}
	goroutines.Go(func() {
		for n := f.pokes.Load(); n > 0; n = f.pokes.Add(-n) {
			f.mu.Lock()
			began := time.Now()
			f.advance()
			f.hub.limits.Throttle.CausedBy(func() limit.User { return f.cause.author(f.node, f.room) }, time.Since(began))
			if f.queues.Swap(false) { // a follower that waits for a lock may have a new place in line
				moved := []RoomChange{{Room: f.room, Queues: true}}
				for w := range f.followers {
					w.watcher.Wake(moved)
				}
			}
			f.mu.Unlock()
		}
	})
}

// advance reads the frames up to the node's latest view. Callers hold mu.
func (f *feed) advance() {
	if f.node.View().Rev() == f.rev {
		return
	}
	v, session, ring := latest(f.node, f.room, f.ring, "")
	var frames []*fsm.Frame
	complete := ring == f.ring
	if complete && ring != nil {
		frames, _, complete = ring.After(f.rev, v.Rev(), math.MaxInt)
	}
	read := revisions{f.rev + 1, v.Rev()}
	if ring != f.ring && f.ring != nil && len(f.tallies) > 0 && f.ring.Last() != nil {
		f.noteEnd(f.ring.Last())
	}
	newPolicy := f.policiesRev != v.PoliciesRev()
	f.rev, f.session, f.ring, f.policiesRev = v.Rev(), session, ring, v.PoliciesRev()
	f.policy = v.PolicyFor(f.room).Policy
	if complete && len(frames) == 0 && !newPolicy {
		f.counters.Reached(session)
		return
	}
	f.cause = cause{}
	f.cause.noteFrames(frames)
	if f.lastCounts != nil && (f.lastCounts.ring != ring || time.Now().After(f.restUntil)) {
		f.lastCounts, f.restUntil = nil, time.Time{} // they keep an old state of the session in memory
	}
	f.updateTallies(frames, complete, session)
	for _, frame := range frames {
		for _, e := range frame.Events {
			complete = f.index.match(e) && complete
			f.deltas.earn(e)
		}
		for user := range frame.UnlistedUsers() {
			f.index.note(interest{class: classUser, name: user}, frame.Rev)
		}
	}
	f.index.report(f.mark)
	if !complete || newPolicy {
		for w := range f.followers {
			f.mark(w, read, true)
		}
	}
	for _, c := range f.cadences {
		c.changed(frames)
	}
}

// mark notes revisions that may concern a follower, and wakes it now or with its cadence. Callers hold mu.
func (f *feed) mark(w *follower, found revisions, urgent bool) {
	w.pending.include(found)
	switch {
	case w.due == everything: // it has been woken, and has not looked yet
	case urgent || w.cadence.interval == 0:
		w.due = everything
		w.watcher.Wake(nil)
	default:
		w.cadence.waiting[w] = struct{}{}
	}
}

// stretch is what a stream is to send now. No event after its cursor and up to skip concerns it, nor any after last and
// up to reached.
type stretch struct {
	skip, last, reached uint64
	shared              bool    // other followers of the cadence are sending the same revisions
	withinRights        bool    // it ends early, with errNewRights, where the watcher's rights change
	final               *counts // of a session that has ended, to be sent first; or nil
}

// take returns the stretch up to the revision rev that is due, or with all the whole of it.
func (w *follower) take(rev uint64, all bool) stretch {
	f := w.feed
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.rev < rev {
		f.advance()
	}
	if all {
		w.due = everything
	}
	p, upTo := w.pending, min(w.due, rev)
	if w.due > rev && w.due != everything {
		upTo = 0 // the stream's view is older than the cadence's; one frame is to have it all
	}
	next := stretch{shared: w.due != everything}
	if final := w.final.Load(); final != nil && final.rev <= rev {
		next.final = w.final.Swap(nil)
	}
	if p.first == 0 || p.first > rev {
		next.skip, next.last, next.reached = rev, rev, rev
	} else {
		next.skip = p.first - 1
		next.last = max(min(p.last, upTo), next.skip)
		if next.reached = next.last; p.last <= upTo {
			next.reached = rev
		}
	}
	switch {
	case p.last <= next.reached:
		w.pending, w.due = revisions{}, 0
		delete(w.cadence.waiting, w)
	case w.due > rev: // the feed is ahead of the stream's view, and the rest may be due as well
		w.pending.first = max(p.first, next.reached+1)
		w.watcher.Wake(nil)
	default:
		w.pending.first, w.due = max(p.first, next.reached+1), 0
	}
	return next
}
