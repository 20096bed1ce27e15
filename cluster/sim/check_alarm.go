package sim

import (
	"math/rand/v2"
	"sync"
	"time"
)

// hiccupFor is for how many timeouts a follower's disk may be slow without any consequence.
const hiccupFor = 2

// checkHiccup is the checker for false alarms. In a healthy cluster, it makes a follower's syncs slow for up to
// hiccupFor timeouts. No node may become unready, which would close its sockets, and the leader must stay.
func (c *Cluster) checkHiccup(rng *rand.Rand) {
	c.t.Helper()
	timeout, followers := c.timeout(), c.Followers()
	victim := c.Server(followers[rng.IntN(len(followers))])
	term := victim.Node().OwnStatus().Term
	lasts := hiccupFor*timeout - time.Duration(rng.Int64N(int64(timeout)))
	each := lasts / time.Duration(1+rng.IntN(8))

	var fault sync.WaitGroup
	defer fault.Wait()
	fault.Go(func() {
		for end := time.Now().Add(lasts); time.Now().Before(end); time.Sleep(timeout / 100) {
			victim.Disk.Throttle(max(0, min(each, time.Until(end)-timeout/100))) // the last sync ends in time
		}
		victim.Disk.Throttle(0)
	})
	for began := time.Now(); time.Since(began) < lasts+4*timeout; time.Sleep(timeout / 20) {
		for _, s := range c.Servers() {
			why, now := s.Node().WhyNotReady(), s.Node().OwnStatus().Term
			if len(why) > 0 || now != term {
				c.t.Errorf("false alarm: syncs of %s took %v for %v. After %v, %s is in term %d after %d; not ready: %q",
					victim.Name, each, lasts, time.Since(began), s.Name, now, term, why)
				return
			}
		}
	}
}
