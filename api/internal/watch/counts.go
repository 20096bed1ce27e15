package watch

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"conclave/access"
	"conclave/api/internal/protocol"
	"conclave/api/internal/tally"
	"conclave/client/wire"
	"conclave/fsm"
)

// The bounds of tallies. A prefix that the policy names is not refused for the second one, so that readers who count
// prefixes of their own choice cannot keep a poll from being shown.
const (
	maxTallies     = 32 // of one connection
	maxRoomTallies = 64 // different ones in one room on one node
)

// tallyKeyBytes is what each key costs towards the caller's rate of reads when a node first counts it.
const tallyKeyBytes = 512

// Ranking the values of a tally takes time in proportion to their number. A request pays tallyValueBytes for each, and
// a feed waits restPerValue for each before it ranks again. That is a multiple of the time that the ranking takes.
const (
	tallyValueBytes = 16
	restPerValue    = 3 * time.Microsecond
)

// sharedTally is a tally of a feed.
type sharedTally struct {
	*tally.Counter
	users int
}

// counts are the peer count and the tallies of a room at one revision. They are immutable.
type counts struct {
	rev     uint64
	session *fsm.Session // nil if the room has none
	tallies map[tally.Scope]tallyResults
}

type tallyResults struct {
	exact    tally.Result
	released map[int]tally.Result // by the minimum number of changes
}

// watchedTally is a tally of a stream.
type watchedTally struct {
	request uint64
	scope   tally.Scope
	rev     uint64 // of the counts at which the stream has last looked
	sent    string // the fields of the last frame, without its revision
}

// updateTallies counts new frames. If they are not complete, it counts the session again. Callers hold mu.
func (f *feed) updateTallies(frames []*fsm.Frame, complete bool) {
	f.outdated = true
	for _, t := range f.tallies {
		if !complete {
			t.Recount(f.session)
			continue
		}
		for _, frame := range frames {
			t.Apply(frame)
		}
		t.Reached(f.session)
	}
}

// count returns the current counts with the given tallies, and how many values it had to rank. Callers hold mu.
func (f *feed) count(scopes ...tally.Scope) (now *counts, ranked int) {
	now = &counts{f.rev, f.session, make(map[tally.Scope]tallyResults, len(scopes))}
	for _, scope := range scopes {
		t := f.tallies[scope]
		ranked += t.Unranked()
		now.tallies[scope] = tallyResults{t.Result(f.rev), t.Released(f.rev)}
	}
	return now, ranked
}

// sharedCounts returns the counts with all tallies. While the feed rests, they are the previous ones, which may not be
// current. So the work is bounded however many cadences ask. Callers hold mu.
func (f *feed) sharedCounts(at time.Time) (_ *counts, current bool) {
	if at.Before(f.restUntil) {
		return f.lastCounts, !f.outdated
	}
	now, ranked := f.count(slices.Collect(maps.Keys(f.tallies))...)
	f.lastCounts, f.restUntil = now, at.Add(time.Duration(ranked+len(f.tallies))*restPerValue)
	f.outdated = false
	return now, true
}

// startCounts makes the feed send counts to a follower. It returns what feed.count does.
func (w *follower) startCounts(scopes ...tally.Scope) (now *counts, ranked int) {
	w.feed.mu.Lock()
	defer w.feed.mu.Unlock()
	w.feed.advance()
	w.cadence.counting[w] = struct{}{}
	return w.feed.count(scopes...)
}

// addTally adds a user to a tally. It returns how many keys had to be counted.
func (f *feed) addTally(scope tally.Scope, named bool) (counted int, _ *wire.Error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	t := f.tallies[scope]
	if t == nil {
		if len(f.tallies) >= maxRoomTallies && !named {
			return 0, protocol.OverLimit("room_tallies", maxRoomTallies, int64(len(f.tallies)+1))
		}
		f.advance()
		t = &sharedTally{Counter: tally.New(scope, f.session)}
		f.tallies[scope], counted = t, t.Keys()
	}
	t.users++
	return counted, nil
}

// addGates makes a tally keep the results for these minimum numbers of changes.
func (f *feed) addGates(scope tally.Scope, minimums []int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, n := range minimums {
		if n > 0 {
			f.tallies[scope].Gate(n)
		}
	}
}

func (f *feed) dropTally(scope tally.Scope) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.tallies[scope].users--; f.tallies[scope].users == 0 {
		delete(f.tallies, scope)
	}
}

// StartPeerCount sends the first peer count, if the watcher has asked for it.
func (s *Stream) StartPeerCount() error {
	if !s.options.PeerCount {
		return nil
	}
	now, _ := s.follower.startCounts()
	return s.sendPeerCount(now)
}

// AddTally starts a tally and sends its first frame.
func (s *Stream) AddTally(request uint64, scope tally.Scope) (refusal *wire.Error, _ error) {
	if len(s.tallies) == maxTallies {
		return protocol.OverLimit("tallies", maxTallies, maxTallies+1), nil
	}
	if _, _, err := s.Follow(); err != nil {
		return nil, err
	}
	sight := s.Rights.sight()
	minimums := sight.May.TallyMinimums(scope.Store, scope.Prefix, access.Whatever)
	if len(minimums) == 0 && !sight.May.MayAll(access.Read, scope.Store, scope.Prefix, nil) {
		return protocol.WireError(fsm.ForbiddenTally(scope.Store, scope.Prefix)), nil
	}
	s.joinFeed()
	counted, refusal := s.follower.feed.addTally(scope, len(minimums) > 0)
	if refusal != nil {
		return refusal, nil
	}
	s.remote.Charge(counted * tallyKeyBytes)
	s.follower.feed.addGates(scope, minimums)
	t := &watchedTally{request: request, scope: scope}
	s.tallies = append(s.tallies, t)
	now, ranked := s.follower.startCounts(scope)
	s.remote.Charge(ranked * tallyValueBytes)
	if _, _, err := s.Follow(); err != nil { // the rights must not be older than the counts
		return nil, err
	}
	return nil, s.sendTally(t, now)
}

// RemoveTally ends the tally of a request. It returns false if there is none.
func (s *Stream) RemoveTally(request uint64) bool {
	i := slices.IndexFunc(s.tallies, func(t *watchedTally) bool { return t.request == request })
	if i >= 0 {
		s.follower.feed.dropTally(s.tallies[i].scope)
		s.tallies = slices.Delete(s.tallies, i, i+1)
	}
	return i >= 0
}

// SendCounts sends those of the peer count and the tallies that are due and have changed. The stream must have just
// followed its room.
func (s *Stream) SendCounts() error {
	w := s.follower
	if w == nil || s.Rights.IsOver() {
		return nil
	}
	w.feed.mu.Lock()
	now := w.counts
	switch {
	case now == nil:
	case now.rev > s.viewRev:
		now = nil // the watcher may have lost a right in between
		w.watcher.Wake(nil)
	case s.Rights != nil && now.rev < s.Rights.since:
		now, w.counts = nil, nil // it may have gained one, and the counted keys may have been deleted before
		w.cadence.requestCounts()
	default:
		w.counts = nil
	}
	w.feed.mu.Unlock()
	if now == nil {
		return nil
	}
	for _, t := range s.tallies {
		if err := s.sendTally(t, now); err != nil {
			return err
		}
	}
	return s.sendPeerCount(now)
}

// isOver reports whether counts are of another session than that of a peer's stream.
func (s *Stream) isOver(now *counts) bool {
	return s.Pinned && (now.session == nil || now.session.ID != s.Session)
}

func (s *Stream) sendPeerCount(now *counts) error {
	if !s.options.PeerCount || now.rev < s.peerCountRev || s.isOver(now) {
		return nil
	}
	count := "0"
	if sight := s.Rights.sight(); !sight.SeesPeer("") {
		count = "null"
	} else if now.session != nil {
		count = strconv.Itoa(now.session.Counts().Peers)
	}
	if s.peerCountRev = now.rev; count == s.peerCount {
		return nil
	}
	s.peerCount = count
	return s.out.Frame(0, []byte(`{"peer_count":`+count+`}`))
}

// sendTally sends a frame if what the watcher may see of a tally has changed. Otherwise it sends nothing, so that not
// even the timing of frames tells of hidden changes.
func (s *Stream) sendTally(t *watchedTally, now *counts) error {
	results, counted := now.tallies[t.scope]
	if !counted || now.rev <= t.rev && t.sent != "" || s.isOver(now) {
		return nil // the stream has already looked at these counts, or at newer ones
	}
	result := s.visibleResult(t.scope, results, now.session)
	if t.rev = now.rev; result.Fields == t.sent {
		return nil
	}
	t.sent = result.Fields
	b := append(append(make([]byte, 0, len(result.Fields)+64), `{"tally":{`...), result.Fields...)
	if result.Rev > 0 {
		b = protocol.AppendNumber(b, "rev", result.Rev)
	}
	return s.out.Frame(0, append(protocol.AppendNumber(append(b, '}'), "for", t.request), '}'))
}

// visibleResult returns what the watcher may see of a tally. The conditions of its right are evaluated in the same
// state that was counted.
func (s *Stream) visibleResult(scope tally.Scope, results tallyResults, session *fsm.Session) tally.Result {
	withheld := func(why string) tally.Result { return tally.Result{Fields: `"counts":null,"withheld":"` + why + `"`} }
	sight := s.Rights.sight()
	if sight.May.MayAll(access.Read, scope.Store, scope.Prefix, nil) {
		return results.exact
	}
	minimums := sight.May.TallyMinimums(scope.Store, scope.Prefix, session.AsState())
	if len(minimums) == 0 {
		if len(sight.May.TallyMinimums(scope.Store, scope.Prefix, access.Whatever)) == 0 {
			return withheld("forbidden")
		}
		return withheld("while")
	}
	least := slices.Min(minimums)
	if least == 0 {
		return results.exact
	}
	if result, ok := results.released[least]; ok {
		return result
	}
	s.follower.feed.addGates(scope, minimums) // the watcher's right may be newer than its request
	return withheld("min_changes")
}
