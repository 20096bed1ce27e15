package watch

import (
	"math"
	"time"

	"conclave/access"
	"conclave/api/internal/protocol"
	"conclave/api/internal/tally"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/ledger"
)

// The bounds of tallies. maxRoomTallies does not apply to a prefix that the policy names, so that readers who count
// prefixes of their own choice cannot keep a poll from being shown.
const (
	maxTallies     = 32 // of one connection
	maxRoomTallies = 64 // different ones in one room on one node
)

// sharedTally is a tally of a feed. One of its users pays for its memory, and another one after that has gone. See
// tally_memory.go.
type sharedTally struct {
	*tally.Counter // nil while it is suspended
	feed           *feed
	users          map[*watchedTally]struct{}
	payer          *watchedTally
	charged        int         // written under the mu of both the feed and the pool
	resume         *time.Timer // calls review; nil if the tally has never been suspended

	crowdedOut bool // it is suspended because of maxRoomTallies

	// The mu of the pool guards these.
	memory    ledger.Entry[*sharedTally]
	displaced int // the bytes that it had in the pool, if it has lost its place and settle has not run yet
}

// watchedTally is a tally of a stream.
type watchedTally struct {
	stream  *Stream
	request uint64
	scope   tally.Scope
	rev     uint64 // of the counts at which the stream has last looked
	epoch   int    // likewise
	sent    uint64 // a hash of the fields of the last frame; 0 before the first

	restUntil time.Time // no other counts are sent before
}

// updateTallies counts new frames, which lead to session. If they are not complete, it counts the session again.
// Callers hold mu.
func (f *feed) updateTallies(frames []*fsm.Frame, complete bool, session *fsm.Session) {
	f.outdated = true
	if !complete {
		f.counters.Recount(session, f.recentFrames)
		return
	}
	for _, frame := range frames {
		for _, c := range f.counters.Apply(frame) {
			f.chargeTally(f.tallies[c.Scope()])
		}
	}
	f.counters.Reached(session)
}

// recentFrames implements tally.Recent. It leaves out the frames of an earlier policy: results under another minimum
// were released then, and may be a single vote apart from those under the present one. Callers hold mu.
func (f *feed) recentFrames() []*fsm.Frame {
	for f.ring != nil {
		if frames, _, complete := f.ring.After(f.ring.Floor(), f.rev, math.MaxInt); complete {
			first := len(frames)
			for first > 0 && frames[first-1].Policy == f.policy {
				first--
			}
			return frames[first:]
		}
	}
	return nil
}

// talliesChanged starts a round of counts, although the room has not changed. Callers hold mu.
func (f *feed) talliesChanged() {
	f.epoch, f.outdated = f.epoch+1, true
	for _, c := range f.cadences {
		if len(c.counting) > 0 {
			c.requestCounts()
		}
	}
}

// addTally adds a user to a tally. It returns how many keys had to be counted.
func (f *feed) addTally(user *watchedTally, named bool) (counted int, _ *wire.Error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	t := f.tallies[user.scope]
	if t == nil {
		if len(f.unnamed) >= maxRoomTallies && !named && !f.makeRoomFor(1/float64(f.talliesOf[user.stream.caller]+1)) {
			return 0, protocol.OverLimit("room_tallies", maxRoomTallies, int64(len(f.unnamed)+1))
		}
		f.advance()
		f.counters.Reserve = f.reserveTally
		t = &sharedTally{Counter: f.counters.Add(user.scope), feed: f, users: map[*watchedTally]struct{}{}, payer: user}
		if counted = t.Keys(); !f.admit(t) {
			f.counters.Remove(user.scope)
			return counted, wire.Errorf(wire.RateLimited, "tally_bytes: this node has no memory left for more of your tallies").
				With("retry_after_ms", protocol.RetryAfter).With("limit", "tally_bytes").With("max", f.hub.tallies.pool.Max)
		}
		f.tallies[user.scope], f.unnamed[t] = t, struct{}{}
	}
	if named {
		delete(f.unnamed, t)
	}
	t.users[user] = struct{}{}
	f.talliesOf[user.stream.caller]++
	if t.crowdedOut && (named || f.regainPlace(t)) {
		t.crowdedOut = false
		t.resume.Reset(0)
	}
	return counted, nil
}

// weigh returns the weight of a tally, but stops counting at enough. Each caller spreads a weight of 1 over its tallies
// in this room, so whoever has the most gives way, and a newcomer never displaces what an audience shares.
func (f *feed) weigh(t *sharedTally, enough float64) (weight float64) {
	for user := range t.users {
		if weight += 1 / float64(f.talliesOf[user.stream.caller]); weight >= enough {
			break
		}
	}
	return weight
}

// makeRoomFor suspends the unnamed tally with the least weight, if that is below a weight. It reports whether there was
// one. Its users stay connected, and are told that the counts are withheld.
func (f *feed) makeRoomFor(weight float64) bool {
	var victim *sharedTally
	least := weight * 0.999 // rounding must not let equal tallies displace each other
	for t := range f.unnamed {
		if theirs := f.weigh(t, least); theirs < least {
			victim, least = t, theirs
		}
	}
	if victim == nil {
		return false
	}
	delete(f.unnamed, victim)
	if victim.crowdedOut = true; victim.Counter != nil {
		f.suspend(victim)
		f.talliesChanged()
	}
	return true
}

// regainPlace reports whether a tally that was crowded out is among the room's tallies again.
func (f *feed) regainPlace(t *sharedTally) bool {
	const enough = 2 // bounds the work; it outweighs any single caller
	if len(f.unnamed) < maxRoomTallies || f.makeRoomFor(f.weigh(t, enough)) {
		f.unnamed[t], t.crowdedOut = struct{}{}, false
	}
	return !t.crowdedOut
}

// addGates makes a tally keep the results for these minimums. It returns how many keys had to be counted.
func (f *feed) addGates(scope tally.Scope, minimums []tally.Minimum) (counted int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	t := f.tallies[scope]
	if t == nil || t.Counter == nil {
		return 0
	}
	for _, minimum := range minimums {
		if minimum != (tally.Minimum{}) {
			counted += f.counters.Gate(t.Counter, minimum, f.recentFrames)
		}
	}
	if f.chargeTally(t); counted > 0 {
		f.talliesChanged() // a new gate may have a result
	}
	return counted
}

// minimumsOf returns the minimum of each rule that allows a tally in a state. It is zero for a rule without one.
func minimumsOf(may *fsm.Rights, scope tally.Scope, state access.State) (minimums []tally.Minimum) {
	for _, right := range may.TallyRights(scope.Store, scope.Prefix, state) {
		if right.ByItem == scope.ByItem {
			minimums = append(minimums, tally.Minimum{Changes: right.MinChanges, Users: right.MinUsers})
		}
	}
	return minimums
}

func (f *feed) dropTally(user *watchedTally) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.removeUser(user)
}

// removeUser removes a user from its tally. Callers hold mu.
func (f *feed) removeUser(user *watchedTally) {
	t := f.tallies[user.scope]
	if t == nil {
		return
	}
	if _, ok := t.users[user]; !ok {
		return
	}
	delete(t.users, user)
	if f.talliesOf[user.stream.caller]--; f.talliesOf[user.stream.caller] == 0 {
		delete(f.talliesOf, user.stream.caller)
	}
	if t.payer != user {
		return
	}
	f.release(t)
	for next := range t.users {
		t.payer = next
		f.chargeTally(t)
		return
	}
	delete(f.tallies, user.scope)
	delete(f.unnamed, t)
	if t.Counter != nil {
		f.counters.Remove(user.scope)
	} else {
		t.resume.Stop()
	}
}
