package watch

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"conclave/api/internal/limit"
	"conclave/api/internal/metrics"
	"conclave/api/internal/protocol"
	"conclave/api/internal/tally"
	"conclave/fsm"
)

func putEvent(rev uint64, key, value string) *fsm.Event {
	entry := &fsm.Entry{Key: key, Value: []byte(value), Rev: rev, Version: 1}
	return &fsm.Event{Type: fsm.EventPut, Rev: rev, Store: fsm.DefaultStore, Key: key, Entry: entry}
}

func TestMergedDeltas_areBoundedByTheWrites(t *testing.T) {
	put := func(rev uint64) *fsm.Event {
		return putEvent(rev, "k", fmt.Sprintf(`{"pad":%q,"n":"%03d"}`, strings.Repeat("p", 1000), rev))
	}
	var d mergedDeltas
	last := put(100)
	last.Replaced = &fsm.Replaced{Entry: put(99).Entry}
	d.earn(last)
	for range 2 { // the second round of watchers shares the results of the first
		for base := uint64(1); base < 50; base++ {
			if got := d.encode(last, put(base).Entry); (got != nil) != (base <= deltasPerPut) {
				t.Fatalf("from revision %d: got %q, want deltas only from the first %d", base, got, deltasPerPut)
			}
		}
	}
}

func testHub() *Hub {
	m := metrics.New(nil)
	h := &Hub{node: emptyNode{}, metrics: m, limits: limit.New(limit.Config{}, m), turns: make(chan struct{}, 1)}
	h.tallies.pool.Max = 1 << 30
	return h
}

// feedWithTallies returns a feed with two tallies, and a function that adds a key with a new value to both.
func feedWithTallies() (f *feed, vote func()) {
	f = newFeed(testHub(), "r", nil)
	for _, prefix := range []string{"v", "vote/"} {
		scope := tally.Scope{Store: fsm.DefaultStore, Prefix: prefix}
		f.tallies[scope] = &sharedTally{Counter: f.counters.Add(scope), payer: &watchedTally{stream: &Stream{}}}
	}
	return f, func() {
		f.rev++
		e := putEvent(f.rev, fmt.Sprint("vote/", f.rev), fmt.Sprint(f.rev))
		f.updateTallies([]*fsm.Frame{{Rev: f.rev, Events: []*fsm.Event{e}}}, true, nil)
	}
}

func TestFeed_ranksOnlyTheTallyThatIsAskedFor(t *testing.T) {
	f, vote := feedWithTallies()
	vote()
	for _, want := range []int{1, 0} {
		if _, ranked := f.count(tally.Scope{Store: fsm.DefaultStore, Prefix: "v"}); ranked != want {
			t.Errorf("ranked %d values, want %d", ranked, want)
		}
	}
}

func TestFeed_restsAfterRanking(t *testing.T) {
	f, vote := feedWithTallies()
	for range 1000 {
		vote()
	}
	start := time.Now()
	first, _ := f.sharedCounts(start)
	if vote(); !f.restUntil.After(start) {
		t.Error("the feed does not rest")
	}
	if got, current := f.sharedCounts(f.restUntil.Add(-1)); current || got != first {
		t.Errorf("during the rest got the counts of revision %d, want the previous ones", got.rev)
	}
	if got, current := f.sharedCounts(f.restUntil); !current || got.rev != f.rev {
		t.Errorf("after the rest got the counts of revision %d, want %d", got.rev, f.rev)
	}

	// A cadence that was given old counts asks again, even if nothing else changes.
	vote()
	f.restUntil = start.Add(time.Hour)
	c := &cadence{feed: f}
	if c.releaseCounts(); !c.counts.requested {
		t.Error("the cadence does not ask again")
	}
}

func TestG12_WatchersOfAHugeFrameTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, done := testHub(), make(chan error, 3)
		h.turns <- struct{}{}
		for _, n := range []int{1, manyEvents, manyEvents} {
			s := &Stream{hub: h, node: h.node, match: protocol.Filters{{Types: protocol.TypePeer}}.Matcher()}
			f := &fsm.Frame{Rev: 1, Events: slices.Repeat([]*fsm.Event{putEvent(1, "k", "1")}, n)}
			go func() { done <- s.Send(f) }()
		}
		if synctest.Wait(); len(done) != 1 {
			t.Errorf("%d frames were read without a turn, want only the small one", len(done))
		}
		<-h.turns
		if synctest.Wait(); len(done) != 3 {
			t.Errorf("only %d frames were read", len(done))
		}
	})
}

type frameList []string

func (l *frameList) Frame(_ uint64, payload []byte) error {
	*l = append(*l, string(payload))
	return nil
}

// A host may delete the votes of a secret poll, and then give a watcher the right to all counts.
func TestSendCounts_skipsCountsThatAreOlderThanTheRights(t *testing.T) {
	f, vote := feedWithTallies()
	vote()
	scope, asked, out := tally.Scope{Store: fsm.DefaultStore, Prefix: "v"}, 0, new(frameList)
	c := &cadence{feed: f, counts: throttle{feed: f, run: func() time.Duration { asked++; return time.Hour }}}
	defer c.counts.stop()
	s := &Stream{
		out: out, follower: &follower{feed: f, cadence: c}, tallies: []*watchedTally{{scope: scope}},
		Rights: &watcherRights{since: 2}, viewRev: 2,
	}
	for frames := range 2 {
		now, _ := f.count(scope)
		s.follower.counts.Store(now)
		if err := s.SendCounts(); err != nil || len(*out) != frames || asked != 1 {
			t.Fatalf("at revision %d: sent %q, asked for new counts %d times, error %v", f.rev, *out, asked, err)
		}
		vote()
	}
}
