package sim

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// A promised entry cannot commit while the disks of both followers stall.
func TestG5_ALeaseOutlivesAStallOfTheFollowersDisks_NoRace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, promiseOptions(3))
		leader, followers := c.settled(), c.Followers()
		k := c.NewClient(NewHistory(), "ada").On(leader)
		k.caller.Owner = k.Name
		lease := k.leaseOf(k.hold(t, time.Second))
		for _, i := range followers {
			c.Server(i).Disk.Hang()
			time.AfterFunc(3*time.Second, c.Server(i).Disk.Work)
		}
		for i := range 12 {
			time.Sleep(300 * time.Millisecond)
			ctx, cancel := context.WithTimeout(t.Context(), 400*time.Millisecond)
			if _, err := c.Node(i%3).Renew(ctx, lease); err != nil {
				t.Errorf("renewal %d: %v", i, err)
			}
			if _, err := c.Node(leader).Read(ctx); err != nil {
				t.Errorf("read %d: %v", i, err)
			}
			cancel()
		}
	})
}
