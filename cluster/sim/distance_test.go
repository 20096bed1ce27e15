package sim

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"conclave/cluster"
	"conclave/fsm"
	"conclave/internal/tier"
)

// What distance between the nodes costs. Times are virtual, so the bounds are exact.

func TestDistance_RoundTripsOfARequest_NoRace(t *testing.T) {
	tier.NoRace(t)
	for _, test := range []struct {
		nodes                int
		trip                 time.Duration
		onLeader, onFollower float64 // round trips of the median write
		followerRead         float64 // and of the reads: the median with five voters, the p99 with three
	}{
		{3, 10 * time.Millisecond, 1.25, 1.25, 1.2},
		{3, 40 * time.Millisecond, 1.25, 1.25, 1.2},
		{5, 10 * time.Millisecond, 1.25, 2.3, 2.3},
	} {
		t.Run(fmt.Sprint(test.nodes, " voters at ", test.trip), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				opts := distant(1, test.trip)
				opts.Nodes = test.nodes
				c := Start(t, opts)
				leader := c.settled()
				on := append(c.Followers()[:2], leader)
				c.load(on, time.Second/2)
				for node, took := range c.load(on, 2*time.Second) {
					trips := func(times []time.Duration, part float64) float64 {
						return float64(quantile(times, part)) / float64(test.trip)
					}
					write, slowWrite, read := trips(took.writes, 0.5), trips(took.writes, 0.95), trips(took.reads, 0.5)
					if test.nodes == 3 {
						read = trips(took.reads, 0.99)
					}
					wantWrite, wantRead := test.onFollower, test.followerRead
					if node == leader {
						wantWrite, wantRead = test.onLeader, 1.2
					}
					t.Logf("leader %v: writes %.2f, p95 %.2f, reads %.2f", node == leader, write, slowWrite, read)
					if write > wantWrite || slowWrite > wantWrite+0.35 || read > wantRead {
						t.Errorf("too many round trips: want %v for writes and %v for reads", wantWrite, wantRead)
					}
				}
			})
		})
	}
}

// A follower syncs once for each request. If it got each entry in a request of its own, it would fall behind.
func TestDistance_SlowFollowerKeepsUp_NoRace(t *testing.T) {
	tier.NoRace(t)
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, distant(2, 10*time.Millisecond))
		leader, followers := c.settled(), c.Followers()
		c.Server(followers[0]).Disk.Slow(14) // 10 ms
		took := c.load(append(followers, leader), 2*time.Second)
		slow, fast := quantile(took[followers[0]].writes, 0.5), quantile(took[followers[1]].writes, 0.5)
		t.Logf("writes take %v on the slow follower, and %v on the other", slow, fast)
		if slow > 45*time.Millisecond || fast > 12500*time.Microsecond {
			t.Error("want at most 45 ms and 12.5 ms")
		}
	})
}

// A follower that has missed about a thousand entries gets them in a few round trips, under load and without. This also
// pins two facts about hashicorp/raft: it goes on after the entries that were added to a request, and outside a
// pipeline it sends requests until the follower has everything.
func TestDistance_FollowerCatchesUp_NoRace(t *testing.T) {
	tier.NoRace(t)
	for _, busy := range []bool{true, false} {
		t.Run(fmt.Sprint("busy ", busy), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, distant(3, 10*time.Millisecond))
				leader, followers := c.settled(), c.Followers()
				away, on := followers[0], []int{leader, followers[1]}
				had := c.Node(leader).View().Index()
				c.Kill(away)
				c.load(on, 5*time.Second)
				var load sync.WaitGroup
				defer load.Wait()
				if busy {
					load.Go(func() { c.load(on, 4*time.Second) })
				}
				c.Restart(away)
				index := func(i int) uint64 { return c.Node(i).View().Index() }
				c.Await("the first entries", func() bool { return index(away) > had+1 })
				began := time.Now()
				c.Await("all entries", func() bool { return index(away)+perTrip >= index(leader) })
				t.Logf("%d entries in %v", index(away)-had, time.Since(began))
				if time.Since(began) > 100*time.Millisecond || index(away)-had < 600 {
					t.Error("want at least 600 entries in at most 100 ms")
				}
			})
		})
	}
}

// Each request must arrive within a timeout. If one is too large for the link, sending it again would never help.
func TestDistance_FollowerCatchesUpOverASlowLink_NoRace(t *testing.T) {
	tier.NoRace(t)
	const bandwidth, missed = 1 << 20, 3 << 20
	for _, size := range []int{4 << 10, 60 << 10} { // raft's own 16 entries would arrive in time; they would not
		t.Run(fmt.Sprint("entries of ", size, " bytes"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				opts := distant(7, 10*time.Millisecond)
				opts.Configure = func(cfg *cluster.Config) { cfg.Timeout = rpcTimeout }
				c := Start(t, opts)
				leader, away := c.settled(), c.Followers()[0]
				c.Kill(away)
				put := fsm.Operation{Kind: fsm.OpPut, Key: "k", Value: fmt.Appendf(nil, `"%0*d"`, size, 0)}
				for range missed / size {
					if _, err := c.Node(leader).Do(t.Context(), single(hall, put)); err != nil {
						t.Fatal(err)
					}
				}
				c.Net.mu.Lock()
				c.Net.hosts[c.Server(away).Name].bandwidth = bandwidth
				c.Net.mu.Unlock()
				want := c.Node(leader).View().Index()
				c.Restart(away)
				time.Sleep(20 * time.Second) // raft waits up to 10 s before it tries again
				if got := c.Node(away).View().Index(); got < want {
					t.Errorf("the follower has entry %d of %d", got, want)
				}
			})
		})
	}
}

// perTrip is more entries than a leader makes in a round trip.
const perTrip = 12

// hashicorp/raft#612: a follower refuses a request while the pipeline's window is full. Here its disk stalls, so
// requests pile up, and then the process starts again without the entry that it was writing.
func TestRegression_raft612_RefusalWithAFullWindow_NoRace(t *testing.T) {
	tier.NoRace(t)
	for _, stall := range []time.Duration{150 * time.Millisecond, 400 * time.Millisecond, 2 * time.Second} {
		t.Run(stall.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, distant(4, 10*time.Millisecond))
				leader, followers := c.settled(), c.Followers()
				stalled, term := followers[0], c.term(leader)
				var load sync.WaitGroup
				load.Go(func() { c.load([]int{leader, followers[1]}, stall+time.Second) })
				time.Sleep(time.Second / 4)
				c.Server(stalled).Disk.Hang()
				time.Sleep(stall)
				c.Kill(stalled)
				c.Server(stalled).Disk.Work()
				c.Restart(stalled)
				load.Wait()
				if got, want := c.Node(stalled).View().Index()+perTrip, c.Node(leader).View().Index(); got < want {
					t.Errorf("the follower has entry %d of %d", got-perTrip, want)
				}
				if c.term(leader) != term {
					t.Error("it took an election")
				}
			})
		})
	}
}
