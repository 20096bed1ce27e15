package cluster

import (
	"testing"
	"time"
)

func TestSpacing_NearNodesWaitOnlyForAnEntryInFlight(t *testing.T) {
	s := spacing{}
	expect := func(oneAtATime bool, want time.Duration) {
		t.Helper()
		if got := s.wait(time.Now(), 1, oneAtATime); got != want {
			t.Errorf("behind %d entries, wait(%v) is %v, want %v", s.inFlight, oneAtATime, got, want)
		}
	}
	for _, commands := range []int{1, 64, 1000} {
		s.sent(commands)
		expect(true, -1)
		expect(false, 0)
		s.done(commands, time.Millisecond)
		expect(true, 0) // the clients of that entry are not waited for
	}
}

func TestSpacing_SpacesOnlyAHeavyLoadBetweenDistantNodes(t *testing.T) {
	const trip, work = 10 * time.Millisecond, 4 * time.Millisecond
	for _, c := range []struct {
		inFlight, queued int
		want             time.Duration
	}{{0, 100, 0}, {fewInFlight - 1, 1, 0}, {fewInFlight, 1, work}, {1, fewCommands, work}} {
		d := spacing{ofLeader: true, took: trip + work, roundTrip: func() time.Duration { return trip }}
		for range c.inFlight {
			d.sent(1)
		}
		if got := d.wait(d.lastSent, c.queued, true); got != c.want {
			t.Errorf("%d commands behind %d entries wait %v, want %v", c.queued, c.inFlight, got, c.want)
		}
	}
}
