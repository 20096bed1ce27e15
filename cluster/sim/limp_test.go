package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"conclave/cluster"
	"conclave/fsm"
	"conclave/internal/tier"
)

// TestSim_Limping_NoRace runs storms in which nodes limp. It takes the variables of TestSim.
func TestSim_Limping_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	manyStorms(t, LimpingStorm, ordinarySeeds)
}

// keepWriting starts a client on each node, which moves to the next node when a write fails. stop returns when the last
// write ended that failed or was slow, from the start.
func (c *Cluster) keepWriting() (stop func() time.Duration) {
	ctx, cancel := context.WithCancel(c.t.Context())
	start, trouble := time.Now(), make([]time.Duration, len(c.Servers()))
	var clients sync.WaitGroup
	for i := range trouble {
		clients.Go(func() {
			for node := i; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
				began, tries := time.Now(), 0
				for ; tries < len(trouble) && !c.writesLarge(node); tries++ {
					node = (node + 1) % len(trouble)
				}
				if tries == len(trouble) || time.Since(began) > 50*time.Millisecond {
					trouble[i] = time.Since(start)
				}
			}
		})
	}
	return func() time.Duration {
		cancel()
		clients.Wait()
		return slices.Max(trouble)
	}
}

func throttle(by time.Duration) func(*Cluster, int) {
	return func(c *Cluster, i int) { c.Server(i).Disk.Throttle(by) }
}

func hangDisk(c *Cluster, i int)  { c.Server(i).Disk.Hang() }
func loseLarge(c *Cluster, i int) { c.Net.LoseLarge(c.Server(i).Name) }

func TestLimp_ASickNodeStepsAside(t *testing.T) {
	for name, test := range map[string]struct {
		leads  bool
		sicken func(*Cluster, int)
		cause  string
	}{
		"the leader's syncs take 0.7 s":  {true, throttle(700 * time.Millisecond), "its disk is slow"},
		"the leader's syncs take 0.3 s":  {true, throttle(300 * time.Millisecond), "its disk is slow"},
		"the leader's disk hangs":        {true, hangDisk, "its disk hangs"},
		"the leader loses large packets": {true, loseLarge, "MTU"},
		"a follower's syncs take 0.7 s":  {false, throttle(700 * time.Millisecond), "its disk is slow"},
		"a follower's syncs take 8 s":    {false, throttle(8 * time.Second), "its disk"},
		"a follower loses large packets": {false, loseLarge, "MTU"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, ordinary(200), func(t *testing.T, c *Cluster, _ *History) {
				sick := c.settled()
				if !test.leads {
					sick = c.Followers()[0]
				}
				term := c.term(sick)
				test.sicken(c, sick)
				stop := c.keepWriting()
				time.Sleep(5 * time.Second)
				for i := range 12 {
					if why := strings.Join(c.Node(sick).WhyNotReady(), "; "); !strings.Contains(why, test.cause) {
						t.Errorf("check %d: the node's reasons for not being ready are %q", i, why)
					}
					s := c.Node(i % 3).Status(t.Context())
					for _, m := range s.Members {
						if is := m.ID == c.Server(sick).Name; m.Healthy == is || is && !strings.Contains(m.ReachError, test.cause) {
							t.Errorf("check %d: %s says %+v", i, s.ID, m)
						}
					}
					time.Sleep(700 * time.Millisecond)
				}
				took := stop()
				if t.Log(took); took > 5*time.Second {
					t.Errorf("writes were slow for %v", took)
				}
				if elections := c.term(c.Leader()) - term; elections > 1 || (elections == 1) != test.leads {
					t.Errorf("got %d elections", elections)
				}
			}) // which also waits until the node is ready again, in a cluster without writes
		})
	}
}

func TestLimp_NoFalseAlarms_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	for name, test := range map[string]struct {
		opts Options
		all  func(*Cluster, int)
	}{
		"all syncs take 0.25 s": {ordinary(201), throttle(250 * time.Millisecond)},
		"all syncs take 0.7 s":  {ordinary(202), throttle(700 * time.Millisecond)},
		"all syncs take 3 s":    {ordinary(203), throttle(3 * time.Second)},
		"40 ms between nodes":   {distant(204, 80*time.Millisecond), throttle(0)},
		"single slow writes":    {Options{Seed: 205, Net: LAN, Sync: 8 * time.Millisecond, Hiccups: 0.005}, throttle(0)},
		"saturated links": {ordinary(206), func(c *Cluster, i int) {
			c.Net.mu.Lock()
			defer c.Net.mu.Unlock()
			c.Net.hosts[c.Server(i).Name].bandwidth = 15_000
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, test.opts, func(t *testing.T, c *Cluster, _ *History) {
				term := c.term(c.settled())
				for i := range 3 {
					test.all(c, i)
				}
				defer c.keepWriting()()
				for i := range 300 {
					time.Sleep(100 * time.Millisecond)
					if node := c.Node(i % 3); len(node.WhyNotReady()) > 0 || node.OwnStatus().Term != term {
						t.Fatalf("%s: term %d after %d, %q", node.ID(), node.OwnStatus().Term, term, node.WhyNotReady())
					}
				}
			})
		})
	}
}

// If it is the leader's work that makes a node sick, no handover helps.
func TestLimp_LeadershipDoesNotCircle_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	inBubble(t, ordinary(207), func(t *testing.T, c *Cluster, _ *History) {
		term := c.term(c.settled())
		defer c.keepWriting()()
		for range 120 {
			for i := range 3 {
				if throttle(0)(c, i); c.Node(i).OwnStatus().Leader == c.Server(i).Name {
					throttle(300*time.Millisecond)(c, i)
				}
			}
			time.Sleep(time.Second)
		}
		if elections := c.term(c.Leader()) - term; elections > 5 {
			t.Errorf("got %d elections in two minutes", elections)
		}
	})
}

// An entry that follows the request to stand for election costs the successor its votes, and the cluster a timeout.
func TestLimp_TheSuccessorOfASlowLeaderWins_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	for sync := 300 * time.Millisecond; sync < 400*time.Millisecond; sync += 10 * time.Millisecond {
		inBubble(t, distant(219, 80*time.Millisecond), func(t *testing.T, c *Cluster, _ *History) {
			leader := c.settled()
			term := c.term(leader)
			throttle(sync)(c, leader)
			stop := c.keepWriting()
			time.Sleep(8 * time.Second)
			stop()
			if elections := c.term(c.Leader()) - term; elections != 1 {
				t.Errorf("syncs of %v: got %d elections", sync, elections)
			}
		})
	}
}

func TestLimp_AWriteWaitsOnlyUntilATransferHasFailed(t *testing.T) {
	inBubble(t, ordinary(221), func(t *testing.T, c *Cluster, h *History) {
		leader, successor := c.settled(), c.Followers()[0]
		k := c.NewClient(h, "ada").On(leader)
		k.put("before")
		c.Isolate(successor)
		var writer sync.WaitGroup
		var written time.Time
		writer.Go(func() {
			time.Sleep(100 * time.Millisecond) // until the transfer has begun
			k.put("during")
			written = time.Now()
		})
		err := c.Node(leader).Transfer(t.Context(), c.Server(successor).Name)
		failed := time.Now()
		writer.Wait()
		if after := written.Sub(failed); err == nil || after < 0 || after > 50*time.Millisecond {
			t.Errorf("the write ended %v after the transfer, which returned %v", after, err)
		}
	})
}

// Without the reports of the others, a node cannot know that they would do better.
func TestLimp_TheCheckerFindsANodeThatKeepsLeading(t *testing.T) {
	s, opts := CompactStorm(4)
	s.Roles, s.Schedule = []string{}, Schedule{{Kind: wrongMTU, Victim: -1}}
	configure := opts.Configure
	opts.Configure = func(cfg *cluster.Config) {
		configure(cfg)
		cfg.Network = filtered{cfg.Network, func(m cluster.Method) error {
			if m == heartbeat {
				return errors.New("no reports")
			}
			return nil
		}}
	}
	if _, wrong := Trial(t, s, opts); !strings.Contains(fmt.Sprint(wrong), "liveness: writes fail") {
		t.Errorf("got %v", wrong)
	}
}

func TestG15_AVoterWhoseDiskHangsDoesNotCount(t *testing.T) {
	inBubble(t, ordinary(208), func(t *testing.T, c *Cluster, _ *History) {
		leader, followers := c.Node(c.settled()), c.Followers()
		sick, well := c.Server(followers[0]).Name, c.Server(followers[1]).Name
		hangDisk(c, followers[0])
		refused := func(err error) {
			t.Helper()
			if r, ok := errors.AsType[*fsm.Refusal](err); !ok || !strings.Contains(r.Message, sick) {
				t.Fatalf("got %v, want a refusal that names %s", err, sick)
			}
		}
		refused(leader.RemoveMember(t.Context(), well, false, 0)) // no write has shown the fault yet
		refused(leader.Demote(t.Context(), well, 0))
		refused(leader.Transfer(t.Context(), sick))
		for _, m := range leader.Status(t.Context()).Members {
			if *m.SafeToStop != (m.ID == sick) {
				t.Errorf("%s can stop: %v", m.ID, *m.SafeToStop)
			}
		}
		if err := leader.RemoveMember(t.Context(), sick, false, 0); err != nil {
			t.Error(err)
		}
		c.Retire(followers[0])
	})
}

func TestCatchUp_AFollowerThatReturnsDoesNotWait(t *testing.T) {
	for name, fail := range map[string]func(*Cluster, int){
		"killed": (*Cluster).Kill, "isolated": (*Cluster).Isolate, "its disk hung": hangDisk,
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, ordinary(210), func(t *testing.T, c *Cluster, _ *History) {
				leader, away := c.settled(), c.Followers()[0]
				fail(c, away)
				for range 23 {
					c.writesLarge(leader)
					time.Sleep(time.Second)
				}
				want := c.Node(leader).View().Index()
				c.Mend()
				if time.Sleep(time.Second); c.Node(away).View().Index() < want {
					t.Errorf("after a second it has applied %d of %d entries", c.Node(away).View().Index(), want)
				}
			})
		})
	}
}

// Nothing commits until the snapshot has arrived. An election would only make it begin again.
func TestLimp_ASnapshotInTransitIsNoStall(t *testing.T) {
	opts := ordinary(214)
	opts.Configure = func(cfg *cluster.Config) {
		cfg.SnapshotThreshold, cfg.TrailingLogs, cfg.SnapshotInterval = 8, 2, time.Second
	}
	inBubble(t, opts, func(t *testing.T, c *Cluster, _ *History) {
		leader, followers := c.settled(), c.Followers()
		c.Kill(followers[0])
		time.Sleep(time.Second)
		for range 30 {
			c.writesLarge(leader)
		}
		time.Sleep(3 * time.Second)
		loseLarge(c, leader) // which keeps the snapshot on its way
		c.Restart(followers[0])
		time.Sleep(time.Second)
		c.Kill(followers[1])
		term := c.term(leader)
		defer c.keepWriting()()
		time.Sleep(3500 * time.Millisecond)
		s := c.Node(leader).OwnStatus()
		for _, m := range s.Members {
			receives := m.ID == c.Server(followers[0]).Name
			if s.Term != term || m.Leader != m.Healthy || receives != strings.Contains(m.ReachError, "snapshot") {
				t.Errorf("in term %d after %d: %+v", s.Term, term, m)
			}
		}
	})
}

// A node that has stepped aside submits no commands, so it cannot detach the peers whose sockets it has closed.
func TestG5_PeersOfANodeThatStepsAside(t *testing.T) {
	inBubble(t, ordinary(215), func(t *testing.T, c *Cluster, h *History) {
		c.settled()
		sick, well := c.Followers()[0], c.Followers()[1]
		goes := c.NewClient(h, "goes").On(sick).join(t, sick, 0, fsm.Open{Grace: 2000})
		stays := c.NewClient(h, "stays").On(well).join(t, well, 0, fsm.Open{Grace: 2000})
		throttle(700*time.Millisecond)(c, sick)
		defer c.keepWriting()()
		c.Await("the node to step aside", func() bool { return c.isCutOff(sick) })
		if time.Sleep(2 * time.Second); c.state(goes) != "attached" {
			t.Error("its peer had no time to move")
		}
		if time.Sleep(6 * time.Second); c.state(goes) != "left" || c.state(stays) != "attached" {
			t.Errorf("its peer is %s, and that of another node %s", c.state(goes), c.state(stays))
		}
	})
}

// A volume that is throttled in bursts completes most writes quickly, and yet is blocked most of the time.
func TestLimp_ADiskThatStallsInBursts(t *testing.T) {
	for disks, want := range map[int]uint64{1: 1, 3: 0} {
		inBubble(t, ordinary(216), func(t *testing.T, c *Cluster, _ *History) {
			leader := c.settled()
			term, stop := c.term(leader), c.keepWriting()
			var volumes sync.WaitGroup
			for i := range disks {
				volumes.Go(func() {
					disk := c.Server((leader + i) % 3).Disk
					time.Sleep(time.Duration(i) * 300 * time.Millisecond)
					for range 15 {
						disk.Hang()
						time.Sleep(900 * time.Millisecond)
						disk.Work()
						time.Sleep(100 * time.Millisecond)
					}
				})
			}
			volumes.Wait()
			took := stop()
			if got := c.term(c.Leader()) - term; got != want || disks == 1 && took > 6*time.Second {
				t.Errorf("%d disks: got %d elections, want %d; writes were slow for %v", disks, got, want, took)
			}
		})
	}
}

// Nothing commits under a stalled leader, so it must not wait long even if all others have yielded before.
func TestLimp_RepeatedStallsEndSoon(t *testing.T) {
	inBubble(t, ordinary(217), func(t *testing.T, c *Cluster, _ *History) {
		for round := range 7 {
			sick := c.settled()
			loseLarge(c, sick)
			for began := time.Now(); !c.writesLarge((sick + 1) % 3); time.Sleep(time.Second) {
				if time.Since(began) > 15*time.Second {
					t.Fatalf("writes still fail in round %d", round)
				}
			}
			c.Net.Heal()
			time.Sleep(3 * time.Second)
		}
	})
}

// Under a leader whose disk hangs, the followers get nothing to write, so their disk times stay as they were.
func TestLimp_AnOutdatedDiskTimeBlocksNoHandover(t *testing.T) {
	inBubble(t, ordinary(218), func(t *testing.T, c *Cluster, _ *History) {
		leader := c.settled()
		recovered, stop := c.Server((leader+1)%3).Disk, c.keepWriting()
		defer stop()
		recovered.Throttle(900 * time.Millisecond)
		time.Sleep(20 * time.Second)
		hangDisk(c, leader)
		defer c.Server(leader).Disk.Work()
		recovered.Work()
		time.Sleep(6 * time.Second)
		if got := c.Node((leader + 2) % 3).OwnStatus().Leader; got == c.Server(leader).Name {
			t.Errorf("%s still leads", got)
		}
	})
}

// A stalled leader has the longest log. If it loses its term before it has handed over, the others get the first chance.
func TestLimp_AStalledLeaderAbstains(t *testing.T) {
	for _, needed := range []bool{false, true} {
		inBubble(t, ordinary(219), func(t *testing.T, c *Cluster, _ *History) {
			sick := c.settled()
			followers := c.Followers()
			for _, i := range followers {
				c.Node(i).WillStop() // so the leader hands over to neither
			}
			if needed {
				c.Kill(followers[0])
				time.Sleep(3 * time.Second)
			}
			loseLarge(c, sick)
			defer c.keepWriting()()
			time.Sleep(4 * time.Second)
			term := c.term(sick)
			// Messages that were only held up would arrive later, and put off the election.
			c.Isolate(followers[0])
			c.Net.Sever(c.Server(sick).Name, c.Server(followers[1]).Name)
			c.Await("the leader to step down", func() bool { return c.Node(sick).OwnStatus().Leader == "" })
			c.Net.mu.Lock()
			clear(c.Net.severed)
			c.Net.mu.Unlock()
			time.Sleep(5 * time.Second)
			if s := c.Node(sick).OwnStatus(); needed && s.Term == term || !needed && s.Leader == s.ID {
				t.Errorf("needed for a majority: %v; %q leads term %d after %d", needed, s.Leader, s.Term, term)
			}
			c.Net.Heal()
			c.Isolate(followers[0])
			c.Await("it to lead, since no other node can", func() bool { return c.writesLarge(sick) })
		})
	}
}
