package sim

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"conclave/cluster"
	"conclave/fsm"
	"conclave/internal/tier"
)

// A promised entry cannot commit while the disks of all running followers stall.
func TestG5_ALeaseOutlivesAStallOfTheFollowersDisks_NoRace(t *testing.T) {
	tier.NoRace(t)
	for _, other := range []string{"near", "far", "down"} {
		t.Run("one follower is "+other, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, promiseOptions(3))
				leader, stalled := c.settled(), c.Followers()
				switch other {
				case "far":
					c.Net.mu.Lock()
					c.Net.distances = map[link]time.Duration{
						{c.Server(leader).Name, c.Server(stalled[1]).Name}: 80 * time.Millisecond,
					}
					c.Net.mu.Unlock()
				case "down":
					c.Kill(stalled[1])
					stalled = stalled[:1]
				}
				renewDuringStall(t, c, leader, stalled)
			})
		})
	}
}

func TestG5_ALongTimeoutDoesNotDelayRenewalsDuringAStall_NoRace(t *testing.T) {
	tier.NoRace(t)
	synctest.Test(t, func(t *testing.T) {
		opts := promiseOptions(3)
		opts.Configure = func(cfg *cluster.Config) { cfg.Timeout = 8 * time.Second }
		c := Start(t, opts)
		time.Sleep(time.Minute) // until the nodes know their distance
		renewDuringStall(t, c, c.settled(), c.Followers())
	})
}

func renewDuringStall(t *testing.T, c *Cluster, leader int, stalled []int) {
	k := c.NewClient(NewHistory(), "ada").On(leader)
	k.caller.Owner = k.Name
	lease := k.leaseOf(k.hold(t, time.Second))
	for _, i := range stalled {
		c.Server(i).Disk.Hang()
		time.AfterFunc(3*time.Second, c.Server(i).Disk.Work)
	}
	for i := range 12 {
		time.Sleep(300 * time.Millisecond)
		ctx, cancel := context.WithTimeout(t.Context(), 600*time.Millisecond)
		if _, err := c.Node([]int{leader, stalled[0]}[i%2]).Renew(ctx, lease); err != nil {
			t.Errorf("renewal %d: %v", i, err)
		}
		if _, err := c.Node(leader).Read(ctx); err != nil {
			t.Errorf("read %d: %v", i, err)
		}
		cancel()
	}
}

// The leader asks its followers for the ends of their logs. Only one has the write, and has acknowledged it.
func TestG1_ALeaderThatAsksItsFollowersReadsAPromisedWrite_NoRace(t *testing.T) {
	tier.NoRace(t)
	withEachFollower(t, func(t *testing.T, c *Cluster, fast int) {
		op := outrunLaggingLeader(t, c, c.NewClient(NewHistory(), "ada"), fast, putKey(0))
		requireReadSees(t, c.Node(0), op)
	})
}

// The follower that has the write is not in the latest configuration, which is not committed yet.
func TestG1_ALeaderThatAsksItsFollowersReadsTheWriteOfARemovedOne_NoRace(t *testing.T) {
	tier.NoRace(t)
	withEachFollower(t, func(t *testing.T, c *Cluster, fast int) {
		op := outrunLaggingLeader(t, c, c.NewClient(NewHistory(), "ada"), fast, putKey(0))
		var removal sync.WaitGroup
		defer removal.Wait()
		removal.Go(func() { _ = c.Node(0).RemoveMember(t.Context(), c.Server(fast).Name, true, 0) })
		stalled := 3 - fast
		time.AfterFunc(400*time.Millisecond, c.Server(stalled).Disk.Work)
		requireReadSees(t, c.Node(0), op)
	})
}

func TestG5_ALeaderThatAsksItsFollowersRenewsNoReleasedLease_NoRace(t *testing.T) {
	tier.NoRace(t)
	withEachFollower(t, func(t *testing.T, c *Cluster, fast int) {
		k := c.NewClient(NewHistory(), "ada").On(0)
		k.caller.Owner = k.Name
		fence := k.hold(t, time.Minute)
		outrunLaggingLeader(t, c, k, fast, single(hall, fsm.Operation{Kind: fsm.OpRelease, Key: stage, Fence: fence}))
		_, err := c.Node(0).Renew(t.Context(), k.leaseOf(fence))
		if refusal, ok := errors.AsType[*fsm.Refusal](err); !ok || refusal.Code != fsm.CodeNotHolder {
			t.Errorf("got %v, want not_holder", err)
		}
	})
}

func TestG5_RenewAllRenewsNoReleasedLease_NoRace(t *testing.T) {
	tier.NoRace(t)
	withEachFollower(t, func(t *testing.T, c *Cluster, fast int) {
		k := c.NewClient(NewHistory(), "ada").On(0)
		k.caller.Owner = k.Name
		fence := k.hold(t, time.Minute)
		outrunLaggingLeader(t, c, k, fast, single(hall, fsm.Operation{Kind: fsm.OpRelease, Key: stage, Fence: fence}))
		if left, err := c.Node(0).RenewAll(t.Context(), []fsm.LeaseRef{k.leaseOf(fence)}); err != nil || len(left) != 1 {
			t.Errorf("got %v, %v, want the lease among those that were not renewed", left, err)
		}
	})
}

// withEachFollower runs f for each follower, in clusters that node 0 leads.
func withEachFollower(t *testing.T, f func(t *testing.T, c *Cluster, follower int)) {
	run := func(name string, follower int) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, promiseOptions(3))
				if err := c.Node(c.settled()).Transfer(t.Context(), c.Server(0).Name); err != nil {
					t.Fatal(err)
				}
				f(t, c, follower)
			})
		})
	}
	run("n2", 1)
	run("n3", 2)
}

// outrunLaggingLeader has the follower fast acknowledge a command that the leader cannot commit for 300 ms: raft's
// responses are late, and the other follower's disk stalls. Unlike in outrunLeader, both answer on the node channel.
func outrunLaggingLeader(t *testing.T, c *Cluster, k *Client, fast int, cmd *fsm.Command) *Op {
	t.Helper()
	k.On(fast).put("first") // the first command of a term may get no promise
	leader := c.settled()
	for _, i := range c.Followers() {
		if i != fast {
			c.Server(i).Disk.Hang()
			t.Cleanup(c.Server(i).Disk.Work)
		}
	}
	c.Lag(leader, 300*time.Millisecond)
	op := k.On(fast).Do(cmd)
	if op.Outcome != Applied || c.Node(leader).View().Rev() >= op.Result.Rev {
		t.Fatalf("the follower is not ahead of the leader: %v", op)
	}
	return op
}

func requireReadSees(t *testing.T, n *cluster.Node, op *Op) {
	t.Helper()
	view, err := n.Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if view.Rev() < op.Result.Rev {
		t.Errorf("stale read: revision %d, want at least %d", view.Rev(), op.Result.Rev)
	}
}
