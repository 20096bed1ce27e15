package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"conclave/internal/tier"
)

func TestRing_APageOfHistoryReadsOnlyItsFramesAndTheirPredecessors(t *testing.T) {
	r := newRing("s", 0)
	var frames []*Frame
	for rev := uint64(1); rev <= 100; rev++ {
		e := &Entry{Key: fmt.Sprint(rev % 40), Value: fmt.Append(nil, rev), Rev: rev}
		f := &Frame{Rev: rev, only: [1]stored{{entry: pack(DefaultStore, e), previousRev: rev - min(rev, 40)}}}
		r.append(f, 0, 0, false)
		frames = append(frames, f)
	}
	for f := range r.Backward(90, HistoryFilter{}) {
		if got := r.PreviousValue(f, 0); string(got) != fmt.Sprint(f.Rev-40) {
			t.Errorf("before revision %d, the value was %s", f.Rev, got)
		}
		if f.Rev == 89 {
			break
		}
	}
	if read := slices.DeleteFunc(frames, func(f *Frame) bool { return f.Events == nil }); len(read) != 4 {
		t.Errorf("%d frames were read, want 4", len(read))
	}
}

func lazyPutOf(store, key string, rev uint64, valueBytes int) emitted {
	e := &Entry{Key: key, Value: make([]byte, valueBytes), Rev: rev}
	return emitted{Event: lazyPut, put: stored{entry: pack(store, e)}}
}

func TestRing_AFilteredPageReadsOnlyItsFrames(t *testing.T) {
	r := newRing("s", 0)
	frames := []*Frame{frameOf(1, []emitted{lazyPutOf("rare", "k", 1, 1)})}
	for rev := uint64(2); rev <= 1000; rev++ {
		frames = append(frames, frameOf(rev, []emitted{lazyPutOf(DefaultStore, fmt.Sprint(rev), rev, 1)}))
	}
	for _, f := range frames {
		r.append(f, 0, 0, false)
	}
	for filter, want := range map[HistoryFilter]int{
		{Store: "rare"}: 1, {Store: DefaultStore, Key: "7", All: true}: 1, {Store: DefaultStore, Key: "k"}: 0,
	} {
		if got := len(r.positionsOf(filter)); got != want {
			t.Errorf("%v: %d events are candidates, want %d", filter, got, want)
		}
		for range r.Backward(1000, filter) {
		}
	}
	if read := slices.DeleteFunc(frames, func(f *Frame) bool { return f.Events == nil }); len(read) != 2 {
		t.Errorf("%d frames were read, want 2", len(read))
	}
	indexed := r.memory()
	if r.keepTail(1000); r.index != nil || r.memory() > indexed/100 {
		t.Errorf("the index has stayed, and %d of %d bytes", r.memory(), indexed)
	}
}

func randomFrame(rng *rand.Rand, rev uint64) *Frame {
	events := make([]emitted, 1+rng.IntN(2)*rng.IntN(6))
	for i := range events {
		store, key := fmt.Sprint("s", rng.IntN(2)), fmt.Sprint("k", rng.IntN(20))
		events[i] = []emitted{
			lazyPutOf(store, key, rev, 1+rng.IntN(4000)),
			lazyPutOf(store, key, rev, 1),
			{Event: &Event{Type: EventDelete, Store: store, Key: key}},
			{Event: &Event{Type: EventLock, Store: store, Key: key}},
			{Event: &Event{Type: EventMessage, To: &Recipients{Peers: []string{"p"}}}},
			{Event: &Event{Type: EventPeer}},
		}[rng.IntN(6)]
	}
	return frameOf(rev, events)
}

// scanFor is Backward without an index.
func scanFor(r *Ring, upTo uint64, filter HistoryFilter) (found []*Event) {
	frames, _, _ := r.After(r.Floor(), upTo, 1<<40)
	for _, f := range slices.Backward(frames) {
		for _, e := range slices.Backward(f.Events) {
			if (e.Type == EventPut || e.Type == EventDelete || filter.All && e.Type != EventMessage) &&
				(filter.Store == "" || e.Store == filter.Store) && (filter.Key == "" || e.Key == filter.Key) {
				found = append(found, e)
			}
		}
	}
	return found
}

func TestRing_TheIndexFindsWhatAScanFinds(t *testing.T) {
	tier.RaceSample(t)
	r, rng := newRing("s", 0), rand.New(rand.NewPCG(1, 2))
	var others sync.WaitGroup
	defer others.Wait()
	for rev := uint64(2); rev < 8000; rev += 2 {
		r.append(randomFrame(rng, rev), 0, 0, false)
		if rng.IntN(30) > 0 {
			continue
		}
		filter := []HistoryFilter{{}, {Store: "s0"}, {Store: "s1", Key: fmt.Sprint("k", rng.IntN(22))}}[rng.IntN(3)]
		filter.All = rng.IntN(2) == 0
		upTo := rev - rng.Uint64N(min(rev, 300))
		var got []*Event
		for f, i := range r.Backward(upTo, filter) {
			got = append(got, f.Events[i])
		}
		if want := scanFor(r, upTo, filter); !slices.Equal(got, want) {
			t.Fatalf("%v up to %d: got %d events, want %d", filter, upTo, len(got), len(want))
		}
		others.Go(func() { // this reader runs beside the next appends
			for range r.Backward(upTo, HistoryFilter{Store: "s1"}) {
			}
		})
	}
	if r.Floor() < 4000 {
		t.Errorf("the ring has dropped too little: its floor is %d", r.Floor())
	}
}
