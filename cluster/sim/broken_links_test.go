package sim

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster"
	"conclave/internal/tier"
)

// dialing returns options with which nodes exchange settings, and so dial each other, as real ones do.
func dialing(seed uint64, nodes int) Options {
	opts := ordinary(seed)
	opts.Nodes = nodes
	opts.Configure = func(cfg *cluster.Config) { cfg.Settings = func() cluster.Settings { return cluster.Settings{} } }
	return opts
}

// margin returns what a node's status says about failures and links.
func (c *Cluster) margin(i int) string {
	s := c.Node(i).Status(context.Background())
	if s.FailureTolerance == nil {
		return "unknown"
	}
	text := fmt.Sprint("may fail ", *s.FailureTolerance)
	for _, m := range s.Members {
		if !*m.SafeToStop {
			text += ", needs " + m.ID
		}
		if m.CannotDial != "" {
			text += ", " + m.ID + " cannot dial " + m.CannotDial
		}
	}
	return text
}

// One server grows to three, and the new machines admit only the first.
func TestG16_StatusNamesALinkBetweenFollowers(t *testing.T) {
	inBubble(t, dialing(1340, 1), func(t *testing.T, c *Cluster, _ *History) {
		expect := func(when, want string) {
			t.Helper()
			for i := range 3 {
				if got := c.margin(i); got != want {
					t.Fatalf("%s, n%d says %q, want %q", when, i+1, got, want)
				}
			}
		}
		c.Net.Drop("n2", "n3")
		c.Net.Drop("n3", "n2")
		for range 2 {
			c.addMember(false)
		}
		time.Sleep(15 * time.Second)
		const broken = "may fail 0, needs n1, n2 cannot dial n3, n3 cannot dial n2"
		expect("behind the firewall", broken)

		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if reason, err := c.Node(0).AwaitTurnToStop(ctx, func() {}); err == nil {
			t.Errorf("n1 may stop: %s", reason)
		}
		if err := c.Node(1).RemoveMember(t.Context(), "n1", false, 0); !strings.Contains(fmt.Sprint(err), "cannot connect") {
			t.Errorf("removing n1: got %v, want a refusal", err)
		}
		c.Stop(2)
		c.Restart(2)
		c.AwaitReady()
		time.Sleep(time.Second)
		expect("in a rolling restart", broken)

		c.Net.Heal()
		time.Sleep(4 * time.Second)
		expect("without the firewall", "may fail 1")

		c.Net.Drop("n3", "n2")
		time.Sleep(45 * time.Second)
		expect("behind a later firewall", "may fail 0, needs n1, n3 cannot dial n2")
	})
}

// A restarted node's first heartbeat could precede its first dial. The leader then took its broken link for mended.
func TestRegression_ARestartKeepsABrokenLinkBeforeTheFirstDial(t *testing.T) {
	opts := dialing(1340, 3)
	opts.Configure = func(cfg *cluster.Config) {
		cfg.Settings = func() cluster.Settings {
			time.Sleep(time.Second) // delays each round of dials
			return cluster.Settings{}
		}
	}
	inBubble(t, opts, func(t *testing.T, c *Cluster, _ *History) {
		leader, ends := c.settled(), c.Followers()
		c.breakLinks(c.Net.Drop, ends[0], ends[1])
		want := c.margin(leader)
		c.Stop(ends[0])
		c.Restart(ends[0])
		c.AwaitReady()
		time.Sleep(time.Second)
		if got := c.margin(leader); got != want || strings.Count(got, "cannot dial") != 2 {
			t.Errorf("after the restart, the leader says %q; before it, %q", got, want)
		}
	})
}

// breakLinks blocks the connections between one follower and some others, and waits until the leader knows.
func (c *Cluster) breakLinks(block func(from, to string), one int, others ...int) {
	for _, other := range others {
		a, b := fmt.Sprint("n", one+1), fmt.Sprint("n", other+1)
		block(a, b)
		block(b, a)
	}
	time.Sleep(45 * time.Second)
}

// The two ends of a broken link cannot ask each other whether they are about to stop.
func TestG16_OneEndOfABrokenLinkCanStop(t *testing.T) {
	tier.Long(t)
	for _, firewall := range []string{firewallDrops, firewallRejects} {
		t.Run(firewall, func(t *testing.T) {
			inBubble(t, dialing(1343, 3), func(t *testing.T, c *Cluster, _ *History) {
				leader, ends, block := c.settled(), c.Followers(), c.Net.Drop
				if firewall == firewallRejects {
					block = c.Net.Sever
				}
				c.breakLinks(block, ends[0], ends[1])
				if got, want := c.margin(ends[0]), c.margin(leader); got != want {
					t.Errorf("a follower says %q, but the leader says %q", got, want)
				}
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				var (
					waiting  sync.WaitGroup
					stopping atomic.Int64
				)
				for _, i := range ends {
					waiting.Go(func() {
						if _, err := c.Node(i).AwaitTurnToStop(ctx, func() {}); err == nil {
							stopping.Add(1)
						}
					})
				}
				waiting.Wait()
				if stopping.Load() != 1 {
					t.Errorf("%d of the two ends may stop, want 1", stopping.Load())
				}
			})
		})
	}
}

// A new leader must not start with a clean slate, or it would let the wrong node stop.
func TestG16_ABrokenLinkOutlastsItsLeader(t *testing.T) {
	tier.Long(t)
	inBubble(t, dialing(1344, 5), func(t *testing.T, c *Cluster, _ *History) {
		leader, followers := c.settled(), c.Followers()
		c.breakLinks(c.Net.Drop, followers[0], followers[1], followers[2])
		c.breakLinks(c.Net.Drop, followers[1], followers[2])
		want := c.margin(leader)
		if err := c.Node(leader).Transfer(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if got := c.Leader(); got != followers[3] {
			t.Fatalf("n%d leads, although only n%d connects with all voters", got+1, followers[3]+1)
		}
		if got := c.margin(followers[3]); got != want || !strings.HasPrefix(got, "may fail 1") {
			t.Errorf("the new leader says %q, and the old one said %q", got, want)
		}
		c.Net.Heal()
		time.Sleep(4 * time.Second)
		if got := c.margin(followers[3]); got != "may fail 2" {
			t.Errorf("without the firewall: %s", got)
		}
	})
}

// The others fail to dial a node that is down or paused. That must not keep the next node from stopping.
func TestG16_ANodeThatWasAwayIsNoBrokenLink(t *testing.T) {
	tier.Long(t)
	for name, leave := range map[string]func(*Cluster, int){"killed": (*Cluster).Kill, "paused": (*Cluster).Pause} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, dialing(1341, 3), func(t *testing.T, c *Cluster, _ *History) {
				leader, away := c.settled(), c.Followers()[0]
				time.Sleep(22 * time.Second) // the next exchange of settings is due in its absence
				leave(c, away)
				for step := range 100 {
					if step == 80 {
						c.Mend()
					}
					time.Sleep(time.Second / 5)
					for _, m := range c.Node(leader).OwnStatus().Members {
						if m.CannotDial != "" {
							t.Fatalf("in step %d, %s cannot dial %s", step, m.ID, m.CannotDial)
						}
					}
				}
				if got := c.margin(leader); got != "may fail 1" {
					t.Errorf("after its return: %s", got)
				}
			})
		})
	}
}

// A script empties each node's data directory in turn, and waits only until that node is ready.
func TestG15_ANewVoterIsReadyOnceItVotes(t *testing.T) {
	inBubble(t, ordinary(1342), func(t *testing.T, c *Cluster, h *History) {
		c.NewClient(h, "ada").put("k")
		for i := range 3 {
			c.Stop(i)
			c.Wipe(i)
			c.Restart(i)
			c.AwaitReady()
			for _, m := range c.Node(i).OwnStatus().Members {
				if !m.Voter {
					t.Fatalf("n%d is ready, but %s does not vote", i+1, m.ID)
				}
			}
		}
		if c.NewClient(h, "bob").read("k") == nil {
			t.Error("the key is lost")
		}
		c.addMember(true) // a replica is ready without a vote
	})
}

// dialless is the network of a node that cannot open new connections to one address, while its old ones work.
type dialless struct {
	cluster.Network
	blocked func(addr string) bool
}

type diallessChannel struct {
	cluster.Channel
	blocked func(addr string) bool
}

func (d dialless) Open(
	self cluster.Identity, resolve func(raft.ServerID) (string, bool),
) (raft.Transport, cluster.Channel, error) {
	transport, channel, err := d.Network.Open(self, resolve)
	return transport, diallessChannel{channel, d.blocked}, err
}

func (d diallessChannel) Dial(
	ctx context.Context, addr string, m cluster.Method, req []byte,
) (cluster.Identity, []byte, error) {
	if d.blocked(addr) {
		return cluster.Identity{}, nil, errTimeout
	}
	return d.Channel.Dial(ctx, addr, m, req)
}

// A cannot open new connections to the leader, so B is needed while it runs. Once it is dead, it only holds up its
// replacement.
func TestG15_ADeadVoterIsRemovedDespiteABrokenLink(t *testing.T) {
	remove := func(c *Cluster, leader, b int) error {
		return c.Node(leader).RemoveMember(context.Background(), c.Server(b).Name, false, 0)
	}
	for name, replace := range map[string]func(t *testing.T, c *Cluster, leader, b int){
		"it starts with an empty directory": func(_ *testing.T, c *Cluster, _, b int) {
			c.Kill(b)
			c.Wipe(b)
			c.Restart(b)
			c.AwaitVoter(b)
		},
		"its process has ended": func(t *testing.T, c *Cluster, leader, b int) {
			c.Retire(b)
			time.Sleep(time.Second)
			if err := remove(c, leader, b); err != nil {
				t.Error(err)
			}
		},
		"it is silent": func(t *testing.T, c *Cluster, leader, b int) {
			c.Isolate(b)
			time.Sleep(4 * time.Second)
			if err := remove(c, leader, b); err != nil {
				t.Error(err)
			}
			c.Retire(b)
		},
	} {
		t.Run(name, func(t *testing.T) {
			var firewall atomic.Value // a link from a node's name to an address
			opts := ordinary(1345)
			opts.Configure = func(cfg *cluster.Config) {
				cfg.Settings = changingSettings(time.Second)
				cfg.Network = dialless{cfg.Network, func(addr string) bool { return firewall.Load() == link{cfg.ID, addr} }}
			}
			inBubble(t, opts, func(t *testing.T, c *Cluster, _ *History) {
				leader, a, b := c.settled(), c.Followers()[0], c.Followers()[1]
				firewall.Store(link{c.Server(a).Name, c.Net.Addr(c.Server(leader).Name)})
				c.Await("the link to count as broken", func() bool { return len(c.reportedLinks()) > 0 })
				if err := remove(c, leader, b); !strings.Contains(fmt.Sprint(err), "cannot connect") {
					t.Fatalf("removing B while it runs: got %v, want a refusal", err)
				}
				replace(t, c, leader, b)
			})
		})
	}
}

func TestCheckLinks_CatchesALinkWithoutAFirewall(t *testing.T) {
	s, opts := CompactStorm(4)
	s.Calm, s.Schedule, s.Duration = true, Schedule{}, 2*time.Second
	configure := opts.Configure
	opts.Configure = func(cfg *cluster.Config) {
		configure(cfg)
		cfg.Network = dialless{cfg.Network, func(addr string) bool { return cfg.ID == "n3" && addr == "n2:7500" }}
	}
	if _, wrong := Trial(t, s, opts); !strings.Contains(fmt.Sprint(wrong), "false alarm: n3 cannot dial n2") {
		t.Errorf("got %v, want a false alarm", wrong)
	}
}
