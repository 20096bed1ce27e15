package sim

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"conclave/cluster"
	"conclave/fsm"
	"conclave/internal/tier"
)

func (c *Cluster) isCutOff(i int) bool {
	is, _ := c.Node(i).CutOff()
	return is
}

// A follower whose link to the leader fails says so, and refuses writes at once. There is no election.
func TestCutOff_OnlyTheLinkToTheLeaderFails(t *testing.T) {
	for name, test := range map[string]struct {
		cut  func(n *Network, leader, follower string)
		most time.Duration
	}{
		"dropped both ways":        {func(n *Network, l, f string) { n.Cut(l, f); n.Cut(f, l) }, 2600 * time.Millisecond},
		"dropped to the leader":    {func(n *Network, l, f string) { n.Cut(f, l) }, 2600 * time.Millisecond},
		"the follower cannot dial": {func(n *Network, l, f string) { n.Sever(f, l) }, 2600 * time.Millisecond},
		// Here Raft comes first, which takes up to three timeouts.
		"the leader cannot dial": {func(n *Network, l, f string) { n.Sever(l, f) }, 4600 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, ordinary(190), func(t *testing.T, c *Cluster, h *History) {
				leader, followers := c.settled(), c.Followers()
				cut, term, began := followers[0], c.term(leader), h.Now()
				test.cut(c.Net, c.Server(leader).Name, c.Server(cut).Name)
				c.Await("the follower to notice", func() bool { return c.isCutOff(cut) })
				if took := h.Now() - began; took > test.most {
					t.Errorf("it noticed after %v, want at most %v", took, test.most)
				}
				for range 20 {
					began = h.Now()
					_, err := c.Node(cut).Do(t.Context(), putKey(0))
					if _, ok := errors.AsType[*cluster.UnavailableError](err); !ok || h.Now() > began {
						t.Fatalf("a write got %v after %v, want unavailable at once", err, h.Now()-began)
					}
					if len(c.Node(cut).WhyNotReady()) == 0 || c.isCutOff(followers[1]) || c.isCutOff(leader) {
						t.Fatal("the follower is ready, or another node is cut off")
					}
					time.Sleep(300 * time.Millisecond)
				}
				c.statusNamesTheLink(t, cut, leader, cut)
				c.statusNamesTheLink(t, followers[1], leader, cut)
				c.Net.Heal()
				began = h.Now()
				if c.AwaitReady(); h.Now()-began > 2*time.Second {
					t.Errorf("it was ready %v after the link", h.Now()-began)
				}
				c.NewClient(h, "ada").On(cut).put("k")
				if c.term(leader) != term {
					t.Error("there was an election")
				}
			})
		})
	}
}

// After a blip, TCP stays silent until its next retransmission. Each blip falls differently between the checks.
func TestCutOff_NotByABlip(t *testing.T) {
	inBubble(t, ordinary(196), func(t *testing.T, c *Cluster, _ *History) {
		leader, follower := c.settled(), c.Followers()[0]
		for blip := range 16 {
			_, changed := c.Node(follower).CutOff()
			if blip%2 == 0 {
				c.Isolate(follower)
			} else {
				c.Net.Partition([]string{c.Server(follower).Name}, []string{c.Server(leader).Name})
			}
			time.AfterFunc(900*time.Millisecond, c.Net.Heal)
			if !c.writesLarge(follower) { // its first packet is lost, and holds up all that follow
				t.Errorf("a write in blip %d has failed", blip)
			}
			select {
			case <-changed:
				t.Fatalf("blip %d has cut the follower off", blip)
			case <-time.After(3*time.Second + time.Second/7):
			}
		}
		if c.Leader() != leader {
			t.Error("there was an election")
		}
	})
}

// statusNamesTheLink checks that a node's status names the leader, and blames only the links of those that are cut off.
func (c *Cluster) statusNamesTheLink(t *testing.T, asked, leader int, cut ...int) {
	t.Helper()
	s, name := c.Node(asked).Status(t.Context()), c.Server(leader).Name
	if s.DropStaleLeader(); s.Leader != name {
		t.Errorf("n%d says that %q leads, want %s", asked+1, s.Leader, name)
	}
	for _, m := range s.Members {
		isCut := slices.ContainsFunc(cut, func(i int) bool { return c.Server(i).Name == m.ID })
		if m.Healthy == isCut || strings.Contains(m.ReachError, "cannot reach the leader "+name) != isCut {
			t.Errorf("n%d says of %s: healthy %v, %s, %q", asked+1, m.ID, m.Healthy, m.Reach, m.ReachError)
		}
	}
}

// The leader's entries still arrive, so Raft holds no election. The leader has to hand over.
func TestCutOff_NoFollowerCanDialTheLeader(t *testing.T) {
	inBubble(t, ordinary(193), func(t *testing.T, c *Cluster, _ *History) {
		old, followers := c.settled(), c.Followers()
		for _, f := range followers {
			c.Net.Drop(c.Server(f).Name, c.Server(old).Name)
		}
		time.Sleep(9500 * time.Millisecond)
		if got := c.serving(append([]int{old}, followers...)); got != "AB" {
			t.Fatalf("the nodes that serve are %q, want the two followers", got)
		}
		if len(c.Node(old).WhyNotReady()) == 0 {
			t.Error("the old leader is ready, although it cannot write")
		}
		if got := c.handovers.Load(); got != 1 {
			t.Errorf("%d handovers were counted, want 1", got)
		}
	})
}

// Nobody would do better than the leader, and no follower can tell another that it serves.
func TestCutOff_TheFollowersCannotConnectEither(t *testing.T) {
	inBubble(t, ordinary(193), func(t *testing.T, c *Cluster, h *History) {
		leader, followers := c.settled(), c.Followers()
		for _, f := range followers {
			c.Net.Sever(c.Server(f).Name, c.Server(leader).Name)
		}
		c.Net.Sever(c.Server(followers[0]).Name, c.Server(followers[1]).Name)
		time.Sleep(6 * time.Second)
		for _, f := range followers {
			if len(c.Node(f).WhyNotReady()) == 0 {
				t.Errorf("n%d is ready, although it cannot write", f+1)
			}
		}
		c.statusNamesTheLink(t, leader, leader, followers...)
		c.statusNamesTheLink(t, followers[1], leader, followers...)
		c.NewClient(h, "ada").On(leader).put("k")
		c.Net.Heal()
		c.AwaitReady()
		c.NewClient(h, "bob").On(followers[0]).put("k")
	})
}

// A holder has little time to renew its lock through another node, so one that is cut off must not keep it waiting.
func TestCutOff_RenewalsAndReadsDoNotWait(t *testing.T) {
	for name, ask := range map[string]func(context.Context, *cluster.Node) error{
		"a renewal": func(ctx context.Context, n *cluster.Node) error {
			_, err := n.Renew(ctx, fsm.LeaseRef{Room: hall, Store: store, Key: stage, Fence: 1})
			return err
		},
		"a read": func(ctx context.Context, n *cluster.Node) error {
			_, err := n.Read(ctx)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, ordinary(195), func(t *testing.T, c *Cluster, _ *History) {
				leader, cut := c.settled(), c.Followers()[0]
				_, changed := c.Node(cut).CutOff()
				noticed := make(chan time.Time, 1)
				go func() {
					select {
					case <-changed:
						noticed <- time.Now()
					case <-t.Context().Done():
					}
				}()
				c.Net.Cut(c.Server(cut).Name, c.Server(leader).Name)
				time.Sleep(time.Second)
				pending := ask(t.Context(), c.Node(cut))
				later := ask(t.Context(), c.Node(cut))
				for _, err := range []error{pending, later} {
					if _, ok := errors.AsType[*cluster.UnavailableError](err); !ok {
						t.Fatalf("got %v, want unavailable", err)
					}
				}
				if waited := time.Since(<-noticed); waited > 0 {
					t.Errorf("two requests waited for %v after the node knew that it is cut off", waited)
				}
			})
		})
	}
}

// A node that is cut off must not invite clients back because one second opinion is missing.
func TestCutOff_LastsWhileTheOtherVoterHesitates(t *testing.T) {
	inBubble(t, ordinary(194), func(t *testing.T, c *Cluster, _ *History) {
		leader, followers := c.settled(), c.Followers()
		l, cut, other := c.Server(leader).Name, c.Server(followers[0]).Name, c.Server(followers[1]).Name
		c.Net.Sever(l, cut)
		c.Net.Sever(cut, l)
		c.Await("the follower to notice", func() bool { return c.isCutOff(followers[0]) })
		_, changed := c.Node(followers[0]).CutOff()
		time.Sleep(time.Second)
		c.Net.Sever(cut, other)
		time.Sleep(500 * time.Millisecond) // one check
		c.Net.Heal()
		c.Net.Sever(l, cut)
		c.Net.Sever(cut, l)
		select {
		case <-changed:
			t.Error("the follower was not cut off for a moment")
		case <-time.After(5 * time.Second):
		}
	})
}

// Clients gain nothing by moving during an election, or while the cluster has no majority.
func TestCutOff_NotWhileNobodyHasALeader_NoRace(t *testing.T) {
	tier.NoRace(t)
	inBubble(t, distant(191, 40*time.Millisecond), func(t *testing.T, c *Cluster, h *History) {
		watch := func(nodes ...int) {
			for range 600 {
				for _, i := range nodes {
					if c.isCutOff(i) {
						t.Fatalf("n%d is cut off at %v", i+1, h.Now())
					}
				}
				time.Sleep(10 * time.Millisecond)
			}
		}
		for range 5 { // the last ones are left to raft's timeouts
			leader, followers := c.settled(), c.Followers()
			c.Pause(leader)
			watch(followers...)
			c.Resume(leader)
			time.Sleep(2 * time.Second)
		}
		c.settled()
		c.Isolate(0)
		c.Isolate(1)
		watch(0, 1, 2)
	})
}

// The clients of a silent node need up to two pings to notice. Those of a process that has ended notice at once.
func TestG5_PeersOfASilentNodeGetMoreGrace(t *testing.T) {
	const grace = 15 * time.Second
	for name, test := range map[string]struct {
		fail  func(c *Cluster, i int)
		leads bool
		want  time.Duration
	}{
		"a follower is frozen": {(*Cluster).Pause, false, grace + 40*time.Second},
		"the leader is frozen": {(*Cluster).Pause, true, grace + 40*time.Second},
		"a follower is killed": {(*Cluster).Kill, false, grace},
		"the leader is killed": {(*Cluster).Kill, true, grace},
	} {
		t.Run(name, func(t *testing.T) {
			opts := ordinary(192)
			inBubble(t, opts, func(t *testing.T, c *Cluster, h *History) {
				home := c.settled()
				if !test.leads {
					home = c.Followers()[0]
				}
				g := c.NewClient(h, "ada").On(home).join(t, home, 0, fsm.Open{Grace: grace.Milliseconds()})
				test.fail(c, home)
				c.Await("the peer to be detached", func() bool { return c.state(g) == "detached" })
				time.Sleep(test.want - time.Second)
				before := c.state(g)
				time.Sleep(2 * time.Second)
				if after := c.state(g); before != "detached" || after != "left" {
					t.Errorf("the peer is %s a second before %v, and %s a second after", before, test.want, after)
				}
			})
		})
	}
}
