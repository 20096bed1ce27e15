package watch

import (
	"cmp"
	"hash/maphash"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"conclave/access"
	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/tally"
	"conclave/client/wire"
	"conclave/fsm"
)

// tallyKeyBytes is what each key costs towards the caller's rate of reads when a node first counts it.
const tallyKeyBytes = 512

// tallyValueBytes is what a request pays for each value that has to be ranked for it.
const tallyValueBytes = 16

// restPerItemByte is the pause after a watcher was sent counts by item, for each byte of them: a second for 2 KiB.
const restPerItemByte = time.Second / (2 << 10)

// After ranking its tallies, a feed rests for a multiple of the time that the ranking took, up to longestRest.
const (
	restFactor          = 16
	saturatedRestFactor = 64
	longestRest         = 2 * time.Second
)

var fieldsSeed = maphash.MakeSeed()

// counts are the peer count and the tallies of a room at one revision. They are immutable.
type counts struct {
	rev     uint64
	epoch   int          // see feed.epoch
	session *fsm.Session // nil if the room has none
	ring    *fsm.Ring    // of session
	tallies map[tally.Scope]tallyResults
	policy  *access.Policy // at rev; only in the last counts of a session
}

type tallyResults struct {
	exact    tally.Result
	released map[tally.Minimum]tally.Result

	suspended bool // see tally_memory.go
}

// count returns the current counts with the given tallies, and how many values it had to rank. Callers hold mu.
func (f *feed) count(scopes ...tally.Scope) (now *counts, ranked int) {
	now = &counts{rev: f.rev, epoch: f.epoch, session: f.session, ring: f.ring}
	now.tallies = make(map[tally.Scope]tallyResults, len(scopes))
	for _, scope := range scopes {
		if t := f.tallies[scope]; t.Counter == nil {
			now.tallies[scope] = tallyResults{suspended: true}
		} else {
			ranked += t.Unranked()
			now.tallies[scope] = tallyResults{exact: t.Result(f.rev), released: t.Released(f.rev)}
			f.chargeTally(t)
		}
	}
	return now, ranked
}

// sharedCounts returns the counts with all tallies. While the feed rests, they are the previous ones, which may not be
// current. So the work is bounded however many cadences ask. Callers hold mu.
func (f *feed) sharedCounts(at time.Time) (_ *counts, current bool) {
	if at.Before(f.restUntil) {
		return f.lastCounts, !f.outdated
	}
	began := time.Now()
	now, _ := f.count(slices.Collect(maps.Keys(f.tallies))...)
	took, throttle := time.Since(began), f.hub.limits.Throttle
	throttle.Caused(func() string { return limit.WritersOf(f.room) }, took)
	rest := restFactor * took
	if throttle.Saturated() {
		rest = saturatedRestFactor * took
	}
	f.lastCounts, f.restUntil, f.outdated = now, at.Add(min(rest, longestRest)), false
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

// noteEnd gives the followers the last counts of a session that has just ended. Callers hold mu.
func (f *feed) noteEnd(last *fsm.Session) {
	from := max(f.rev, f.ring.Floor())
	frames, _, _ := f.ring.After(from, math.MaxUint64, math.MaxInt)
	if len(frames) == 0 {
		return
	}
	end, complete := frames[len(frames)-1], from == f.rev
	f.rev, f.session = end.Rev, last
	f.updateTallies(frames, complete, last)
	final, _ := f.count(slices.Collect(maps.Keys(f.tallies))...)
	final.policy = end.Policy
	for _, c := range f.cadences {
		for w := range c.counting {
			w.final.Store(final)
		}
	}
}

// sendFinalCounts sends the last counts of a session, which may be nil. They precede the event of its end, after which
// clients read no more.
func (s *Stream) sendFinalCounts(final *counts) error {
	if final == nil || s.Pinned && final.session.ID != s.Session {
		return nil
	}
	sight := s.Rights.atView()
	switch peer := final.session.Peer(s.Self); {
	case s.Self != "" && peer == nil, s.Self == "" && s.Rights != nil && s.Rights.since > final.rev:
		return nil
	case s.Self != "" && s.Rights != nil:
		sight.May = fsm.PeerRights(peer, final.policy)
	}
	if _, listed := sight.May.ListedIn(final.session); !listed {
		return nil
	}
	for _, t := range s.tallies {
		if results, counted := final.tallies[t.scope]; counted && t.rev < final.rev {
			t.rev = final.rev - 1 // an observer goes on with the room, which is empty at that revision
			if err := s.sendResult(t, s.visibleResult(t.scope, results, final.session, sight)); err != nil {
				return err
			}
		}
	}
	return nil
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
	if s.Rights.PeerIsGone() { // forbidden would be final, also for a client that comes back as a new peer
		return wire.Errorf(wire.Unavailable, "the peer is no longer in the room"), nil
	}
	sight := s.Rights.atView()
	minimums := minimumsOf(&sight.May, scope, access.Whatever)
	if len(minimums) == 0 && !sight.May.MayAll(access.Read, scope.Store, scope.Prefix, nil) {
		no := fsm.ForbiddenTally(scope.Store, scope.Prefix)
		if len(sight.May.TallyRights(scope.Store, scope.Prefix, access.Whatever)) > 0 {
			no.Message += `; "by" must be the same in the request and in the rule`
		}
		return protocol.WireError(no), nil
	}
	s.joinFeed()
	t := &watchedTally{stream: s, request: request, scope: scope}
	counted, refusal := s.follower.feed.addTally(t, len(minimums) > 0)
	if s.remote.Charge(counted * tallyKeyBytes); refusal != nil {
		return refusal, nil
	}
	s.remote.Charge(s.follower.feed.addGates(scope, minimums) * tallyKeyBytes)
	s.tallies = append(s.tallies, t)
	now, ranked := s.follower.startCounts(scope)
	if s.remote.Charge(ranked * tallyValueBytes); scope.ByItem {
		s.remote.Charge(len(now.tallies[scope].exact.Fields)) // or asking again would get around the rest
	}
	if _, _, err := s.Follow(); err != nil { // the rights must not be older than the counts
		return nil, err
	}
	return nil, s.sendTally(t, now)
}

// RemoveTally ends the tally of a request. It returns false if there is none.
func (s *Stream) RemoveTally(request uint64) bool {
	i := slices.IndexFunc(s.tallies, func(t *watchedTally) bool { return t.request == request })
	if i >= 0 {
		s.follower.feed.dropTally(s.tallies[i])
		s.tallies = slices.Delete(s.tallies, i, i+1)
	}
	return i >= 0
}

// SendCounts sends those of the peer count and the tallies that are due and have changed. The stream must have just
// followed its room.
func (s *Stream) SendCounts() error {
	w := s.follower
	if w == nil || s.Rights.PeerIsGone() {
		return nil
	}
	w.feed.mu.Lock()
	now := w.counts.Load()
	switch {
	case now == nil:
	case now.rev > s.viewRev:
		now = nil // the watcher may have lost a right in between
		w.watcher.Wake(nil)
	case s.Rights != nil && now.rev < s.Rights.since:
		w.counts.Store(nil)
		now = nil // it may have gained one, and the counted keys may have been deleted before
		w.cadence.requestCounts()
	default:
		w.counts.Store(nil)
	}
	w.feed.mu.Unlock()
	if now == nil {
		return nil
	}
	s.holds.counts.Store(now)
	defer s.holds.counts.Store(nil)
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
	if sight := s.Rights.atView(); !sight.SeesPeer("") {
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
	seen := now.rev < t.rev || now.rev == t.rev && now.epoch <= t.epoch
	if !counted || seen && t.sent != 0 || s.isOver(now) {
		return nil // the stream has already looked at these counts, or at newer ones
	}
	result := s.visibleResult(t.scope, results, now.session, s.Rights.atView())
	if t.scope.ByItem && result.Rev > 0 && hashOf(result) != t.sent {
		// Each watcher rests by itself. A result that the feed held back would be older than the state in which the
		// conditions of a right are evaluated, and might have been hidden.
		at := time.Now()
		if at.Before(t.restUntil) {
			s.follower.askAgain()
			return nil
		}
		t.restUntil = at.Add(time.Duration(len(result.Fields)) * restPerItemByte)
	}
	t.rev, t.epoch = now.rev, now.epoch
	return s.sendResult(t, result)
}

// askAgain asks for another round of counts, even if the room does not change.
func (w *follower) askAgain() {
	w.feed.mu.Lock()
	defer w.feed.mu.Unlock()
	w.cadence.requestCounts()
}

// hashOf is never 0.
func hashOf(result tally.Result) uint64 { return maphash.String(fieldsSeed, result.Fields) | 1 }

// sendResult sends a result unless it is the last one again.
func (s *Stream) sendResult(t *watchedTally, result tally.Result) error {
	hash := hashOf(result)
	if hash == t.sent {
		return nil
	}
	t.sent = hash
	done, err := s.reserve(len(result.Fields))
	if err != nil {
		return err
	}
	defer done()
	b := append(append(make([]byte, 0, len(result.Fields)+64), `{"tally":{`...), result.Fields...)
	if result.Rev > 0 {
		b = protocol.AppendNumber(b, "rev", result.Rev)
	}
	return s.out.Frame(0, append(protocol.AppendNumber(append(b, '}'), "for", t.request), '}'))
}

// visibleResult returns what the watcher may see of a tally. The conditions of its right are evaluated in the same
// state that was counted.
func (s *Stream) visibleResult(
	scope tally.Scope, results tallyResults, session *fsm.Session, sight service.Sight,
) tally.Result {
	withheld := func(why string) tally.Result { return tally.Result{Fields: `"counts":null,"withheld":"` + why + `"`} }
	if results.suspended {
		results.exact = withheld("tally_bytes") // only for those who may see the counts now, because it tells their size
	}
	if sight.May.MayAll(access.Read, scope.Store, scope.Prefix, nil) {
		return results.exact
	}
	minimums := minimumsOf(&sight.May, scope, session.AsState())
	if len(minimums) == 0 {
		if len(minimumsOf(&sight.May, scope, access.Whatever)) == 0 {
			return withheld("forbidden")
		}
		return withheld("while")
	}
	// A policy cannot have both kinds of minimum for one prefix.
	least := slices.MinFunc(minimums, func(a, b tally.Minimum) int {
		return cmp.Compare(a.Changes+a.Users, b.Changes+b.Users)
	})
	if least == (tally.Minimum{}) || results.suspended {
		return results.exact
	}
	if result, ok := results.released[least]; ok {
		return result
	}
	// The watcher's right may be newer than its request.
	if s.remote.Charge(s.follower.feed.addGates(scope, minimums) * tallyKeyBytes); least.Users > 0 {
		return withheld("min_users")
	}
	return withheld("min_changes")
}

// An update of the counts costs a system call for each follower, which is most of what a large poll costs. Waking
// thousands of followers at once would also make every other room wait behind them. So a round gives each follower
// countTimeEach, and takes at most maxRoundTime.
const (
	countTimeEach  = 2 * time.Millisecond
	maxRoundTime   = time.Second
	minCountPeriod = 100 * time.Millisecond // from the start of one round to the next
	countStep      = 5 * time.Millisecond   // between two batches of a round
	firstCounted   = 32                     // followers that a round wakes at once
)

// countRound spreads one update of the counts evenly over time. Followers keep their order from round to round, so
// each gets its updates at regular intervals.
type countRound struct {
	begun  time.Time
	length time.Duration
	size   int
	left   []*follower
}

func newCountRound(at time.Time, followers map[*follower]struct{}) countRound {
	byAge := func(a, b *follower) int { return cmp.Compare(a.number, b.number) }
	return countRound{
		begun: at, length: min(time.Duration(len(followers))*countTimeEach, maxRoundTime), size: len(followers),
		left: slices.SortedFunc(maps.Keys(followers), byAge),
	}
}

// due removes and returns the followers whose turn has come.
func (r *countRound) due(at time.Time) []*follower {
	later := 0
	if remaining := r.length - at.Sub(r.begun); remaining > 0 {
		later = max(0, int(time.Duration(r.size)*remaining/r.length)-firstCounted)
	}
	due := r.left[:len(r.left)-later]
	if r.left = r.left[len(due):]; later == 0 {
		r.left = nil // or it would keep closed sockets in memory
	}
	return due
}
