package cluster

import (
	"testing"
	"time"
)

// TestBatchDelay plays clients that ask again when they are answered, and others.
func TestBatchDelay(t *testing.T) {
	start := time.Now()
	const took = time.Millisecond
	expect := func(t *testing.T, g *batchDelay, now time.Time, queued int, want time.Duration) {
		t.Helper()
		if got := g.wait(now, queued); got != want {
			t.Errorf("with %d commands it waits %v, want %v (%+v)", queued, got, want, *g)
		}
	}
	t.Run("one client never waits", func(t *testing.T) {
		g := batchDelay{}
		for range 3 {
			expect(t, &g, start, 1, 0)
			g.sent(1)
			g.done(start, 1, 0, took)
		}
	})
	t.Run("two halves become one entry", func(t *testing.T) {
		g := batchDelay{}
		g.sent(32)
		expect(t, &g, start, 32, -1) // the other half comes while it is in flight
		g.done(start, 32, 32, took)
		expect(t, &g, start, 32, maxPause)
		for i := 1; i < 32; i++ {
			now := start.Add(time.Duration(i) * took / 8)
			g.arrived(now)
			expect(t, &g, now, 32+i, maxPause)
		}
		expect(t, &g, start.Add(4*took), 64, 0)
	})
	t.Run("a round that was split waits briefly, and the next one is one entry", func(t *testing.T) {
		g := batchDelay{}
		g.sent(3)
		g.done(start, 3, 61, took)
		expect(t, &g, start, 61, maxPause)
		now := start.Add(maxPause)
		expect(t, &g, now, 61, 0)
		g.sent(61)
		for range 3 {
			g.done(now, g.inFlightCommands, 0, took)
			expect(t, &g, now, 63, maxPause)
			expect(t, &g, now, 64, 0)
			g.sent(64)
		}
	})
	t.Run("clients that have left are soon forgotten", func(t *testing.T) {
		g, now, waits := batchDelay{}, start, 0
		g.sent(64)
		for range 100 {
			g.done(now, g.inFlightCommands, 0, took)
			if wait := g.wait(now, 1); wait > 0 {
				waits++
				now = now.Add(wait)
				expect(t, &g, now, 1, 0)
			}
			g.sent(1)
		}
		if waits > 2 {
			t.Errorf("the last client has waited %d times", waits)
		}
	})
	t.Run("who does not come back is waited for less and less often", func(t *testing.T) {
		g := batchDelay{}
		waits := 0
		for range 10_000 {
			if g.wait(start, 4) > 0 {
				waits++
				expect(t, &g, start.Add(8*took), 4, 0) // in vain
			}
			g.sent(4)
			g.done(start, 4, 4, took)
		}
		if waits < 100 || waits > 200 {
			t.Errorf("of 10,000 entries %d waited in vain", waits)
		}
	})
	t.Run("it is waited for again once it helps", func(t *testing.T) {
		g := batchDelay{lastSkip: maxSkip, skip: 1}
		expect(t, &g, start, 1, 0)
		g.sent(4)
		g.done(start, 4, 0, took)
		expect(t, &g, start, 4, 0)
		if g.lastSkip != 0 || g.skip != 0 {
			t.Errorf("%d entries would go without, %d in the end", g.skip, g.lastSkip)
		}
	})
	t.Run("no longer than the bound", func(t *testing.T) {
		g := batchDelay{}
		g.sent(1000)
		g.done(start, 1000, 0, time.Second)
		late := start.Add(maxDelay - took)
		g.arrived(late)
		expect(t, &g, late, 1, took)
		g = batchDelay{}
		g.sent(2)
		g.done(start, 2, 0, time.Second)
		expect(t, &g, start, 1, 2*perCommand) // a write of somebody else must not wait for one client
	})
	t.Run("several in flight, while it does not help", func(t *testing.T) {
		g := batchDelay{skip: 10}
		g.sent(3)
		expect(t, &g, start, 3, 0)
		g.sent(3)
		g.done(start, 3, 1, took)
		if g.expected != 7 {
			t.Errorf("%d may come, want 7: two entries of 3, and one that waits", g.expected)
		}
	})
}

func TestBatchDelay_SpacesOnlyAHeavyLoadBetweenDistantNodes(t *testing.T) {
	const trip, work = 10 * time.Millisecond, 4 * time.Millisecond
	for _, c := range []struct {
		inFlight, queued int
		want             time.Duration
	}{{0, 100, 0}, {fewInFlight - 1, 1, 0}, {fewInFlight, 1, work}, {1, fewCommands, work}} {
		d := batchDelay{ofLeader: true, took: trip + work, roundTrip: func() time.Duration { return trip }}
		for range c.inFlight {
			d.sent(1)
		}
		if got := d.wait(d.lastSent, c.queued); got != c.want {
			t.Errorf("%d commands behind %d entries wait %v, want %v", c.queued, c.inFlight, got, c.want)
		}
	}
}
