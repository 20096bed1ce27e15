package sim

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"conclave/internal/tier"
)

// gapAfterPause freezes the leader, and returns how long a write and a read through a follower then take.
func (c *Cluster) gapAfterPause(h *History, name string) (write, read time.Duration) {
	leader, k := c.settled(), c.NewClient(h, name).On(c.Followers()[0])
	reader := c.NewClient(h, name+" reads").On(c.Followers()[0])
	k.put("k")
	c.Pause(leader)
	defer c.Resume(leader)
	began := time.Now()
	var reading sync.WaitGroup
	reading.Go(func() {
		for reader.Read(hall, "k") == nil {
		}
		read = time.Since(began)
	})
	k.put("k")
	write = time.Since(began)
	reading.Wait()
	return write, read
}

func TestG14_SilentLeaderIsReplaced_NoRace(t *testing.T) {
	tier.NoRace(t)
	for _, test := range []struct {
		nodes      int
		trip, most time.Duration
	}{
		{3, 400 * time.Microsecond, 400 * time.Millisecond},
		{5, 400 * time.Microsecond, 400 * time.Millisecond},
		{3, 10 * time.Millisecond, 500 * time.Millisecond},
		{3, 40 * time.Millisecond, 850 * time.Millisecond},
	} {
		t.Run(fmt.Sprint(test.nodes, " voters at ", test.trip), func(t *testing.T) {
			for seed := range uint64(3) {
				opts := distant(seed, test.trip)
				opts.Nodes = test.nodes
				inBubble(t, opts, func(t *testing.T, c *Cluster, h *History) {
					write, read := c.gapAfterPause(h, "ada")
					t.Logf("a write took %v, a read %v", write, read)
					if max(write, read) > test.most {
						t.Errorf("want at most %v", test.most)
					}
					if got := c.silentElections(); got != 1 {
						t.Errorf("%d elections were counted, want 1", got)
					}
				})
			}
		})
	}
}

// silentElections returns how often the nodes have stood in a silent leader's place.
func (c *Cluster) silentElections() (sum uint64) {
	for _, s := range c.Servers() {
		sum += s.Node().OwnStatus().SilentElections
	}
	return sum
}

// Elections after a death or a transfer are no strikes, and strikes are forgotten after 600 timeouts.
func TestSilentLeader_Strikes_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	inBubble(t, ordinary(181), func(t *testing.T, c *Cluster, h *History) {
		for i := range 3 {
			leader := c.settled()
			c.Kill(leader)
			time.Sleep(time.Second)
			c.Restart(leader)
			c.AwaitReady()
			c.lead(i)
		}
		for i, want := range []struct{ after, least, most time.Duration }{
			{0, 0, 400 * time.Millisecond},
			{0, 600 * time.Millisecond, 800 * time.Millisecond},
			{10 * time.Minute, 0, 400 * time.Millisecond},
		} {
			time.Sleep(time.Second + want.after)
			if gap, _ := c.gapAfterPause(h, fmt.Sprint("ada", i)); gap < want.least || gap > want.most {
				t.Errorf("silent leader %d was replaced in %v, want %v to %v", i+1, gap, want.least, want.most)
			}
		}
	})
}

// No node fails for good here. The trouble comes back every four seconds, for a minute.
func TestSilentLeader_FalseAlarms_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	pause := func(who func(*Cluster) int, d time.Duration) func(*Cluster) {
		return func(c *Cluster) {
			i := who(c)
			c.Pause(i)
			time.Sleep(d)
			c.Resume(i)
		}
	}
	varying := Conditions{Delay: 20 * time.Millisecond, Jitter: 40 * time.Millisecond, Spike: 0.01}
	follower := func(c *Cluster) int { return c.Followers()[0] }
	network := func(cond Conditions) func(*Cluster) { return func(c *Cluster) { c.Net.SetConditions(cond) } }
	for _, test := range []struct {
		name    string
		trouble func(*Cluster)
		most    uint64
	}{
		{"the leader pauses for 240 ms", pause((*Cluster).Leader, 240*time.Millisecond), 0},
		{"the leader pauses for 500 ms", pause((*Cluster).Leader, 500*time.Millisecond), 3},
		{"the leader pauses for 800 ms", pause((*Cluster).Leader, 800*time.Millisecond), 3},
		{"a follower pauses for 800 ms", pause(follower, 800*time.Millisecond), 0},
		{"all disks stall for 800 ms", func(c *Cluster) {
			for _, s := range c.Servers() {
				s.Disk.Hang()
				defer s.Disk.Work()
			}
			time.Sleep(800 * time.Millisecond)
		}, 0},
		{"the network is lossy", network(Lossy), 1},
		{"the delay varies", network(varying), 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, ordinary(182))
				c.settled()
				for i := range 15 {
					test.trouble(c)
					if _, err := c.Node(i%3).Do(t.Context(), putKey(i)); err != nil {
						t.Log(err) // a lossy network may lose every attempt
					}
					time.Sleep(4 * time.Second)
				}
				t.Logf("%d elections", c.silentElections())
				if c.silentElections() > test.most {
					t.Errorf("want at most %d", test.most)
				}
			})
		})
	}
}
