package sim

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"conclave/fsm"
	"conclave/internal/tier"
)

// A write waits for the entry in flight, and then for its own. Each takes one write to the disks: 4 to 8 ms here.
func TestGroupCommit_IndependentWritersWaitOnlyForTheDisk_NoRace(t *testing.T) {
	tier.NoRace(t)
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, Options{Seed: 1, Sync: 4 * time.Millisecond, Net: Conditions{Delay: 50 * time.Microsecond}})
		on := append(c.Followers(), c.settled())
		for node, took := range c.load(on, 3*time.Second) {
			median, slow := quantile(took.writes, 0.5), quantile(took.writes, 0.95)
			t.Logf("n%d: p50 %v, p95 %v", node+1, median, slow)
			if median > 12*time.Millisecond || slow > 18*time.Millisecond {
				t.Error("want at most 12 and 18 ms")
			}
		}
	})
}

// The other two nodes commit a hundred entries while the follower writes once. If each new pipeline sent it a window of
// tiny requests, it would fall too far behind for a pipeline, again and again.
func TestGroupCommit_SlowFollowerKeepsUp_NoRace(t *testing.T) {
	tier.NoRace(t)
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, Options{Seed: 2, Sync: 200 * time.Microsecond, Net: Conditions{Delay: 50 * time.Microsecond}})
		leader, slow := c.Node(c.settled()), c.Followers()[0]
		c.Server(slow).Disk.Throttle(30 * time.Millisecond)
		var load sync.WaitGroup
		defer load.Wait()
		load.Go(func() {
			lane := leader.NewLane()
			for range 7000 {
				lane.Submit(putKey(0), func(*fsm.Result, error) {})
				time.Sleep(time.Second / 2000)
			}
		})
		time.Sleep(2 * time.Second)
		took := c.load([]int{slow}, 1500*time.Millisecond)[slow].writes
		if got := quantile(took, 0.9); got > 150*time.Millisecond {
			t.Errorf("writes through the slow follower take %v, want at most five of its disk's writes", got)
		}
	})
}
