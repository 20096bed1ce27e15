package watch

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// wakeLog is a watcher that records when it is woken.
type wakeLog struct {
	Watcher
	times []time.Time
}

func (w *wakeLog) Wake([]RoomChange) { w.times = append(w.times, time.Now()) }

func TestCadence_spreadsCountsAndEndsWithTheNewest(t *testing.T) {
	for _, tc := range []struct {
		followers        int
		interval, period time.Duration
	}{
		{1, 0, minCountPeriod},
		{firstCounted, 0, minCountPeriod},
		{250, 0, 250 * countTimeEach},
		{3000, 0, maxRoundTime},
		{3000, 2 * time.Second, 2 * time.Second},
	} {
		t.Run(fmt.Sprint(tc.followers, " followers, interval ", tc.interval), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFeed(testHub(), "r", nil)
				var c *cadence
				for i := range tc.followers {
					w := &follower{feed: f, watcher: new(wakeLog), number: i}
					f.followers[w] = struct{}{}
					f.joinCadence(w, tc.interval)
					c = w.cadence
					c.counting[w] = struct{}{}
				}
				for range 500 {
					time.Sleep(7 * time.Millisecond)
					f.mu.Lock()
					f.rev++
					f.updateTallies(nil, true, nil)
					c.changed(nil)
					f.mu.Unlock()
				}
				lastChange := time.Now()
				time.Sleep(time.Minute)

				f.mu.Lock()
				defer f.mu.Unlock()
				if c.counts.pause != nil || c.round.left != nil {
					t.Error("the cadence has not become idle")
				}
				atOnce := map[time.Time]int{}
				for w := range f.followers {
					times := w.watcher.(*wakeLog).times
					for i, at := range times {
						atOnce[at]++
						if i > 0 && at.Sub(times[i-1]) != tc.period {
							t.Fatalf("follower %d waited %v, want %v", w.number, at.Sub(times[i-1]), tc.period)
						}
					}
					if late := times[len(times)-1].Sub(lastChange); w.counts.Load().rev != f.rev || late > 2*tc.period {
						t.Fatalf("follower %d has revision %d of %d after %v", w.number, w.counts.Load().rev, f.rev, late)
					}
				}
				for _, n := range atOnce {
					if n > 2*firstCounted {
						t.Fatalf("%d followers were woken at once", n)
					}
				}
			})
		})
	}
}

// Otherwise cadences would keep each other busy in a room where nothing changes.
func TestFeed_restingCountsAreCurrentUntilTheRoomChanges(t *testing.T) {
	f, vote := feedWithTallies()
	at := time.Now()
	vote()
	first, _ := f.sharedCounts(at)
	if again, current := f.sharedCounts(at); again != first || !current {
		t.Error("without a change, the counts are new or not current")
	}
	vote()
	if _, current := f.sharedCounts(at); current {
		t.Error("after a change, the old counts are current")
	}
}
