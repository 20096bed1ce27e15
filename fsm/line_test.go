package fsm

import (
	"fmt"
	"runtime"
	"testing"

	"conclave/internal/tier"
)

// TestG6_ALineCostsItsLength_NoRace: what is done for each of those who hold a lock or wait
// for it does not grow with how many they are. Work is counted in allocated bytes, so
// that the machine's speed does not matter. Releasing a lock that many waited to share
// copied all of them for each grant, and held up all rooms for half a second.
func TestG6_ALineCostsItsLength_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	shared := LockRequest{TTL: 5000, Shared: true}
	for name, c := range map[string]struct {
		line func(w *world, n int) *line
		then func(w *world, l *line)
	}{
		"they queue": {newLine, func(w *world, l *line) { l.queue(w, shared) }},
		"the lock is released to all who share it": {queued(shared), func(w *world, l *line) { l.release(w) }},
		"the lock is released to one who asked many times": {func(w *world, n int) *line {
			l := newLine(w, n)
			for i := range l.callers {
				l.callers[i] = l.callers[0]
			}
			l.first = w.joined("r")
			l.held = w.must(locking(l.first, LockRequest{}, 0)).Fence
			for i, by := range l.callers {
				cmd := locking(by, shared, 60_000)
				cmd.Client, cmd.Request = "c", uint64(i+1)
				w.must(cmd)
			}
			return l
		}, func(w *world, l *line) { l.release(w) }},
		"the lock goes from one to the next": {queued(LockRequest{}), func(w *world, l *line) {
			l.release(w)
			for i, by := range l.callers {
				out := l.end(w, by, l.fence(w, by))
				if last := i == len(l.callers)-1; len(out.WaitEnds) != 1 && !last {
					w.t.Fatalf("%d grants", len(out.WaitEnds))
				}
			}
		}},
		"each who shares it gives it back": {held, func(w *world, l *line) {
			for _, by := range l.callers {
				l.end(w, by, l.fence(w, by))
			}
		}},
		"each who shares it asks again": {held, func(w *world, l *line) { l.queue(w, shared) }},
		"all leases end at once": {held, func(w *world, _ *line) {
			w.now += 5000
			w.due()
		}},
		"all waits end at once": {queued(shared), func(w *world, _ *line) {
			w.now += 60_000
			w.due()
		}},
		"all who wait are detached and leave":    {queued(LockRequest{OnDetach: true}), leave},
		"all who hold it are detached and leave": {held, leave},
		"each cancels its wait": {queued(shared), func(w *world, l *line) {
			for i, by := range l.callers {
				w.one(Command{Kind: CommandCancel, Room: "r", Caller: by, Client: fmt.Sprint("c", i), Request: 2, Cancel: &Cancel{Request: 1}})
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			each := func(n int) uint64 {
				w := newWorld(t)
				l := c.line(w, n)
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				c.then(w, l)
				runtime.ReadMemStats(&after)
				return (after.TotalAlloc - before.TotalAlloc) / uint64(n)
			}
			few, many := each(200), each(1600)
			t.Logf("bytes for each of 200: %d, of 1600: %d", few, many)
			if many > 2*few {
				t.Errorf("%d bytes for each of 200, %d for each of 1600", few, many)
			}
		})
	}
}

// line is a lock with many peers who want it, or have it.
type line struct {
	first   Caller // holds it alone
	held    uint64 // under this fence
	callers []Caller
	request uint64 // the last that each of them made
}

func newLine(w *world, n int) *line {
	join := joinCommand("r")
	join.Open.Limits.LockWaiters, join.Open.Limits.Peers = n, n+2
	w.must(join)
	l := &line{callers: make([]Caller, n)}
	for i := range l.callers {
		l.callers[i] = w.joined("r")
	}
	return l
}

func (l *line) queue(w *world, req LockRequest) {
	l.request++
	for i, by := range l.callers {
		cmd := locking(by, req, 60_000)
		cmd.Client, cmd.Request = fmt.Sprint("c", i), l.request
		w.must(cmd)
	}
}

// queued has all wait for a lock that another holds alone.
func queued(req LockRequest) func(*world, int) *line {
	return func(w *world, n int) *line {
		l := newLine(w, n)
		l.first = w.joined("r")
		l.held = w.must(locking(l.first, LockRequest{}, 0)).Fence
		l.queue(w, req)
		return l
	}
}

// held has all share the lock.
func held(w *world, n int) *line {
	l := newLine(w, n)
	l.queue(w, LockRequest{TTL: 5000, Shared: true})
	return l
}

func (l *line) release(w *world) {
	if out := l.end(w, l.first, l.held); len(out.WaitEnds) == 0 {
		w.t.Fatal("nobody was granted the lock")
	}
}

func (l *line) end(w *world, by Caller, fence uint64) *Outcome {
	results, out := w.do(single("r", by, Operation{Kind: OpRelease, Key: "k", Fence: fence}))
	if results[0].Refusal != nil {
		w.t.Fatal(results[0].Refusal)
	}
	return out
}

func (l *line) fence(w *world, by Caller) uint64 {
	return w.s.Publish().Session("r").Lock(DefaultStore, "k").Holder(by.LockOwner()).Fence
}

func leave(w *world, l *line) {
	for _, by := range l.callers {
		w.must(Command{Kind: CommandDetach, Room: "r", Caller: by, Target: by.Peer})
	}
	for _, by := range l.callers {
		w.must(Command{Kind: CommandLeave, Room: "r", Caller: Caller{Kind: CallerServer, User: "host"}, Target: by.Peer})
	}
}

// A cancel of a request that does not wait costs the same, however many others of its client do.
func TestRegression_ACancelOfNothingSearchesNothing(t *testing.T) {
	cost := func(waits int) uint64 {
		w := newWorld(t)
		join := joinCommand("r")
		join.Open.Limits.Locks = waits
		w.must(join)
		holder, by := w.joined("r"), w.joined("r")
		for i := range waits {
			key := fmt.Sprint("k", i)
			w.must(Command{Kind: CommandAcquire, Room: "r", Caller: holder, Acquire: &Acquire{Store: DefaultStore, Key: key}})
			w.must(Command{
				Kind: CommandAcquire, Room: "r", Caller: by, Client: "c", Request: uint64(i + 1),
				Acquire: &Acquire{Store: DefaultStore, Key: key, Wait: 60_000},
			})
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		const cancels = 100
		for i := range cancels {
			w.one(Command{Kind: CommandCancel, Room: "r", Caller: by, Client: "c", Request: uint64(10_000 + i), Cancel: &Cancel{Request: 9999}})
		}
		runtime.ReadMemStats(&after)
		return (after.TotalAlloc - before.TotalAlloc) / cancels
	}
	if few, many := cost(10), cost(150); many > 2*few {
		t.Errorf("%d bytes beside 10 waits, %d beside 150", few, many)
	}
}
