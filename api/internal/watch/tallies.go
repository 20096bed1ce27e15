package watch

import (
	"sync"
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

// freeTallyBytes is the size up to which a tally is part of the memory of a connection. A typical poll needs less.
const freeTallyBytes = 2 << 10

// tallyMemory is the pool of all tallies of a node. Its lock is taken after that of a feed.
type tallyMemory struct {
	mu   sync.Mutex
	pool ledger.Pool[*Stream]
}

// sharedTally is a tally of a feed. One of its users pays for its memory, and another one after that has gone.
type sharedTally struct {
	*tally.Counter
	users   map[*watchedTally]struct{}
	payer   *watchedTally
	memory  ledger.Entry[*Stream]
	charged int
}

// watchedTally is a tally of a stream.
type watchedTally struct {
	stream  *Stream
	request uint64
	scope   tally.Scope
	rev     uint64 // of the counts at which the stream has last looked
	sent    uint64 // a hash of the fields of the last frame; 0 before the first

	restUntil time.Time // no other counts are sent before
}

// updateTallies counts new frames, which lead to session. If they are not complete, it counts the session again.
// Callers hold mu.
func (f *feed) updateTallies(frames []*fsm.Frame, complete bool, session *fsm.Session) {
	f.outdated = true
	if !complete {
		f.counters.Recount(session)
		for _, t := range f.tallies {
			f.chargeTally(t)
		}
		return
	}
	for _, frame := range frames {
		for _, c := range f.counters.Apply(frame) {
			f.chargeTally(f.tallies[c.Scope()])
		}
	}
	f.counters.Reached(session)
}

// chargeTally charges a tally's present size to its payer. If the pool is full, the connections of whoever holds the
// most are ended. Callers hold mu.
func (f *feed) chargeTally(t *sharedTally) {
	f.chargeOrRefuse(t, nil)
}

// chargeOrRefuse is chargeTally, but it returns false instead of ending the connection of asker, which may be nil.
func (f *feed) chargeOrRefuse(t *sharedTally, asker *Stream) bool {
	// In steps, so that most votes need not take the lock of all rooms.
	bytes := t.Bytes() / freeTallyBytes * freeTallyBytes
	if bytes == t.charged {
		return true
	}
	m := &f.hub.tallies
	m.mu.Lock()
	defer m.mu.Unlock()
	if t.charged, t.memory.Value = bytes, t.payer.stream; bytes == 0 {
		m.pool.Remove(&t.memory)
		return true
	}
	if asker != nil && m.pool.Used()+bytes > m.pool.Max {
		if _, largest := m.pool.Largest(); m.pool.UsedBy(asker.caller)+bytes >= largest {
			return false
		}
	}
	m.pool.Reserve(&t.memory, t.payer.stream.caller, bytes, func(s *Stream) { s.evict("tallies") })
	return true
}

// addTally adds a user to a tally. It returns how many keys had to be counted.
func (f *feed) addTally(user *watchedTally, named bool) (counted int, _ *wire.Error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	t := f.tallies[user.scope]
	if t == nil {
		if len(f.tallies) >= maxRoomTallies && !named && !f.makeRoomFor(user.stream.caller) {
			return 0, protocol.OverLimit("room_tallies", maxRoomTallies, int64(len(f.tallies)+1))
		}
		f.advance()
		t = &sharedTally{Counter: f.counters.Add(user.scope), users: map[*watchedTally]struct{}{}, payer: user}
		if counted = t.Keys(); !f.chargeOrRefuse(t, user.stream) {
			f.counters.Remove(user.scope)
			return counted, wire.Errorf(wire.RateLimited, "tally_bytes: this node has no memory left for more of your tallies").
				With("retry_after_ms", protocol.RetryAfter).With("limit", "tally_bytes").With("max", f.hub.tallies.pool.Max)
		}
		f.tallies[user.scope] = t
	}
	t.users[user] = struct{}{}
	f.talliesOf[user.stream.caller]++
	return counted, nil
}

// makeRoomFor ends a tally whose users all have more tallies in this room than caller would have. It reports whether
// there was one.
func (f *feed) makeRoomFor(caller string) bool {
	var victim *sharedTally
	most := f.talliesOf[caller] + 1
	for _, t := range f.tallies {
		least := f.talliesOf[t.payer.stream.caller]
		for user := range t.users {
			if least = min(least, f.talliesOf[user.stream.caller]); least <= most {
				break
			}
		}
		if least > most {
			victim, most = t, least
		}
	}
	if victim == nil {
		return false
	}
	for user := range victim.users {
		user.stream.evict("tallies")
		f.removeUser(user)
	}
	return true
}

// addGates makes a tally keep the results for these minimums. It returns how many keys had to be counted.
func (f *feed) addGates(scope tally.Scope, minimums []tally.Minimum) (counted int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	t := f.tallies[scope]
	if t == nil {
		return 0
	}
	for _, minimum := range minimums {
		if minimum != (tally.Minimum{}) {
			counted += f.counters.Gate(t.Counter, minimum)
		}
	}
	f.chargeTally(t)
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

// removeUser removes a user from its tally, unless makeRoomFor has done that. Callers hold mu.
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
	if t.charged > 0 {
		f.hub.tallies.mu.Lock()
		f.hub.tallies.pool.Remove(&t.memory)
		f.hub.tallies.mu.Unlock()
	}
	for next := range t.users {
		t.payer, t.charged = next, 0
		f.chargeTally(t)
		return
	}
	delete(f.tallies, user.scope)
	f.counters.Remove(user.scope)
}
