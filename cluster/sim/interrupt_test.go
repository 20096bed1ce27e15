package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"conclave/cluster"
	"conclave/internal/tier"
)

// TestRegression_ASnapshotThatIsInterrupted: under load, again and again, a follower comes
// back that needs a snapshot, and in the middle of it its sender is paused, cut off or
// killed. The others, the receiver among them, have a new leader soon. A receiver whose
// raft waits for the rest could not vote.
func TestRegression_ASnapshotThatIsInterrupted(t *testing.T) {
	tier.Long(t)
	const timeout = 200 * time.Millisecond
	seeds := uint64(4)
	if raceDetector {
		seeds = 1
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			opts := ordinary(700 + seed)
			opts.Configure = func(cfg *cluster.Config) {
				cfg.Timeout, cfg.SnapshotThreshold, cfg.TrailingLogs = timeout, 30, 10
			}
			rng := rand.New(rand.NewPCG(seed, 7))
			inBubble(t, opts, func(t *testing.T, c *Cluster, h *History) {
				stop, done := make(chan struct{}), make(chan struct{})
				load := c.NewClient(h, "load")
				load.think = 20 * time.Millisecond
				go func() { load.Pipeline(hall, "lane", stop); close(done) }()
				defer func() { close(stop); <-done }()
				faults := []string{"paused", "cut off", "killed"}
				for _, i := range rng.Perm(len(faults)) {
					sender := c.sendSnapshot()
					switch faults[i] {
					case "paused":
						c.Pause(sender)
					case "cut off":
						c.Isolate(sender)
					case "killed":
						c.Kill(sender)
					}
					took := c.succeeded(sender)
					t.Logf("the sender is %s: another leads after %v", faults[i], took)
					if took > 10*timeout {
						t.Errorf("the sender is %s: another leads after %v only", faults[i], took)
					}
					c.Mend()
					c.AwaitReady()
				}
			})
		})
	}
}

// sendSnapshot has a follower miss more than the others keep, and returns the leader when
// half of the snapshot has reached that follower.
func (c *Cluster) sendSnapshot() (sender int) {
	c.t.Helper()
	leader, behind := c.Leader(), c.Followers()[0]
	// A cut link would deliver its requests when it heals, and one of them may have all the missing entries.
	for _, s := range c.Servers() {
		if name := c.Server(behind).Name; s.Name != name {
			c.Net.Sever(s.Name, name)
			c.Net.Sever(name, s.Name)
		}
	}
	c.Await("the leader's log to begin later", func() bool {
		time.Sleep(time.Second)
		snapshot, _, last := c.logOf(behind) // only now: a snapshot may have been on its way
		_, first, _ := c.logOf(leader)
		const repeated = 16 // the leader keeps trying its last request, with up to so many entries
		return first > max(snapshot, last)+repeated+1
	})
	half := c.Net.Midway()
	c.Net.Heal()
	select {
	case l := <-half:
		for _, s := range c.Servers() {
			if s.Name == l.from {
				return s.number()
			}
		}
	case <-time.After(time.Minute):
	}
	snapshot, _, last := c.logOf(behind)
	c.t.Fatalf("no snapshot is sent; the follower has one of entry %d, and its log ends at %d", snapshot, last)
	return 0
}

// succeeded returns how long it takes until the others have confirmed another leader.
func (c *Cluster) succeeded(old int) time.Duration {
	c.t.Helper()
	start := time.Now()
	for _, s := range c.Servers() {
		if s.number() == old {
			continue
		}
		c.Await(s.Name+" to follow another leader", func() bool {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			_, err := s.Node().Read(ctx)
			leader := s.Node().Status(ctx).Leader
			return err == nil && leader != "" && leader != c.Server(old).Name
		})
	}
	return time.Since(start)
}
