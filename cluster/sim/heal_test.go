package sim

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"conclave/internal/tier"
)

// keepAsking sends requests of every kind to every node until stop is called, so that all connections are in use.
func (c *Cluster) keepAsking() (stop func()) {
	over := make(chan struct{})
	var clients sync.WaitGroup
	for i := range c.Servers() {
		clients.Go(func() {
			for ; !stopped(over); time.Sleep(time.Second) {
				c.notServed(i)
			}
		})
	}
	return func() {
		close(over)
		clients.Wait()
	}
}

func isolateAll(c *Cluster, _ int) { c.Net.Partition([]string{"n1"}, []string{"n2"}, []string{"n3"}) }

func TestHeal_AllNodesServeSoonAfterAPartition(t *testing.T) {
	for name, cut := range map[string]func(c *Cluster, leader int){
		"all are apart":       isolateAll,
		"the leader is apart": (*Cluster).Isolate,
		"a follower is apart": func(c *Cluster, leader int) { c.Isolate((leader + 1) % 3) },
		"a follower is deaf":  func(c *Cluster, leader int) { c.Net.Cut(c.Server(leader).Name, c.Server((leader+1)%3).Name) },
		"large packets":       loseLargeBothWays,
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, ordinary(230), func(_ *testing.T, c *Cluster, _ *History) {
				leader := c.settled()
				defer c.keepAsking()()
				cut(c, leader)
				time.Sleep(30 * time.Second)
				c.Net.Heal()
				c.checkHealed(5 * time.Second)
			})
		})
	}
}

// loseLeaderAndFollower restarts the leader at a new address after a power loss, and then stops a follower.
func loseLeaderAndFollower(c *Cluster) {
	old := c.settled()
	c.Isolate(old)
	c.Kill(old)
	time.Sleep(5 * time.Second)
	c.Net.Move(c.Server(old).Name, "elsewhere:7500")
	c.Net.Heal()
	c.Restart(old)
	c.AwaitReady()
	c.Stop(3 - old - c.settled())
}

func TestHeal_ALeaderReturnsAtANewAddress(t *testing.T) {
	inBubble(t, ordinary(231), func(_ *testing.T, c *Cluster, _ *History) {
		defer c.keepAsking()()
		loseLeaderAndFollower(c)
		c.checkHealed(5 * time.Second)
	})
}

func TestHeal_TheCheckerFindsAChannelThatWaitsForTCP(t *testing.T) {
	for name, fault := range map[string]func(*Cluster){
		"a new address": loseLeaderAndFollower,
		"a partition": func(c *Cluster) {
			isolateAll(c, c.settled())
			time.Sleep(30 * time.Second)
			c.Net.Heal()
		},
	} {
		wrong := Try(t, Storm{}, func(t testing.TB) {
			c := Start(t, ordinary(232))
			c.Net.waitsForTCP.Store(true)
			defer c.keepAsking()()
			fault(c)
			c.checkHealed(5 * time.Second)
		})
		if !strings.Contains(fmt.Sprint(wrong), "after healing") {
			t.Errorf("%s: got %v", name, wrong)
		}
	}
}

func loseLargeTo(c *Cluster, i int) { c.Net.LoseLargeTo(c.Server(i).Name) }

func loseLargeBothWays(c *Cluster, i int) {
	loseLarge(c, i)
	loseLargeTo(c, i)
}

// The leader has no large entry of its own, so only the followers can notice the fault.
func TestLimp_FollowersThatReachEachOtherTakeOver(t *testing.T) {
	for name, lose := range map[string]func(*Cluster, int){"to the leader": loseLargeTo, "both ways": loseLargeBothWays} {
		for writers := 1; writers <= 2; writers++ {
			t.Run(fmt.Sprintf("%s, %d writers", name, writers), func(t *testing.T) {
				inBubble(t, ordinary(233), func(t *testing.T, c *Cluster, _ *History) {
					leader, followers := c.settled(), c.Followers()
					term := c.term(leader)
					lose(c, leader)
					var writes sync.WaitGroup
					defer writes.Wait()
					for _, i := range followers[:writers] {
						writes.Go(func() { c.writesLarge(i) })
					}
					time.Sleep(5 * time.Second)
					for began := time.Now(); time.Since(began) < 10*time.Second; time.Sleep(time.Second) {
						for _, i := range followers {
							if wrong := c.notServed(i); wrong != "" || c.term(i) != term+1 {
								t.Fatalf("n%d in term %d after %d: %s", i+1, c.term(i), term, wrong)
							}
						}
					}
					if !c.isCutOff(leader) {
						t.Error("the old leader still takes clients")
					}
				})
			})
		}
	}
}

// A successor that lacks the latest entry loses the election, and the faulty node may win the next one.
func TestLimp_ABusyLeaderThatLosesPacketsHandsOverInOneElection(t *testing.T) {
	for seed := range uint64(4) {
		inBubble(t, ordinary(240+seed), func(t *testing.T, c *Cluster, _ *History) {
			leader, followers := c.settled(), c.Followers()
			term := c.term(leader)
			throttle(30*time.Millisecond)(c, followers[0])
			throttle(40*time.Millisecond)(c, followers[1])
			loseLargeTo(c, leader)
			var writes sync.WaitGroup
			writes.Go(func() { c.writesLarge(followers[0]) })
			for began := time.Now(); time.Since(began) < 6*time.Second; time.Sleep(25 * time.Millisecond) {
				writes.Go(func() { c.writesLarge(leader) })
			}
			writes.Wait()
			for _, i := range followers {
				if wrong := c.notServed(i); wrong != "" || c.term(i) != term+1 {
					t.Errorf("n%d in term %d after %d: %s", i+1, c.term(i), term, wrong)
				}
			}
		})
	}
}

// hiccups runs the checker for false alarms, with writes that are frequent or rare.
func hiccups(t *testing.T, count int) {
	for _, seed := range seeds(t, count) {
		inBubble(t, ordinary(seed), func(_ *testing.T, c *Cluster, _ *History) {
			rng := rand.New(rand.NewPCG(seed, 9))
			leader := c.settled()
			over := make(chan struct{})
			var writer sync.WaitGroup
			defer writer.Wait()
			defer close(over)
			writer.Go(func() {
				for ; !stopped(over); time.Sleep([]time.Duration{40, 200, 700}[seed%3] * time.Millisecond) {
					c.writesLarge(leader)
				}
			})
			for range 3 {
				time.Sleep(time.Duration(rng.Int64N(int64(time.Second))))
				c.checkHiccup(rng)
			}
		})
	}
}

func TestAlarm_AHiccupOfAFollowersDisk(t *testing.T) { hiccups(t, 3) }

func TestAlarm_ManyHiccups_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	hiccups(t, 20)
}

func TestAlarm_ASlowVoterThatKeepsUpCounts(t *testing.T) {
	inBubble(t, ordinary(234), func(t *testing.T, c *Cluster, _ *History) {
		leader, followers := c.settled(), c.Followers()
		defer c.keepWriting()()
		throttle(250*time.Millisecond)(c, followers[0])
		c.Await("the slow node to step aside", func() bool { return c.isCutOff(followers[0]) })
		time.Sleep(5 * time.Second) // it works off what was sent before the leader knew its pace
		for range 10 {
			if s := c.Node(leader).Status(t.Context()); *s.FailureTolerance != 1 {
				t.Errorf("%d voters may fail: %+v", *s.FailureTolerance, s.Members)
			}
			time.Sleep(500 * time.Millisecond)
		}
		c.Kill(followers[1])
		c.Wipe(followers[1])
		c.Restart(followers[1])
		c.AwaitVoter(followers[1])
		throttle(0)(c, followers[0])
	})
}

func TestAlarm_AFastNodeJoinsSlowOnes(t *testing.T) {
	inBubble(t, ordinary(235), func(t *testing.T, c *Cluster, _ *History) {
		leader, gone := c.Node(c.settled()), c.Followers()[0]
		for i := range 3 {
			throttle(250*time.Millisecond)(c, i)
		}
		stop := c.keepWriting()
		fast := c.Add()
		if err := leader.AddMember(t.Context(), "n4", c.Net.Addr("n4"), false, 0); err != nil {
			t.Fatal(err)
		}
		c.AwaitVoter(fast)
		time.Sleep(4 * time.Second)
		for _, m := range leader.Status(t.Context()).Members {
			if !m.Healthy {
				t.Errorf("%s: %s", m.ID, m.ReachError)
			}
		}
		stop()
		if err := leader.RemoveMember(t.Context(), c.Server(gone).Name, false, 0); err != nil {
			t.Error(err)
		}
		c.Retire(gone)
	})
}

func TestAlarm_TheCheckerFindsANodeThatStepsAside(t *testing.T) {
	wrong := Try(t, Storm{}, func(t testing.TB) {
		c := Start(t, ordinary(236))
		c.Isolate(c.Followers()[0])
		c.checkHiccup(rand.New(rand.NewPCG(1, 1)))
	})
	if !strings.Contains(fmt.Sprint(wrong), "false alarm") {
		t.Errorf("got %v", wrong)
	}
}
