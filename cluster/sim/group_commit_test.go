package sim

import (
	"testing"
	"testing/synctest"
	"time"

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
