package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"conclave/cluster"
	"conclave/internal/tier"
)

func TestTwin_IsRefusedWhileTheOriginalResponds(t *testing.T) {
	for _, name := range []string{
		"of a follower", "of the leader", "out of its reach", "of the leader, out of its reach", "with the same address",
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, ordinary(209), func(t *testing.T, c *Cluster, _ *History) {
				leader, original := c.settled(), c.Followers()[0]
				if strings.HasPrefix(name, "of the leader") {
					original = leader
				}
				cfg, before := c.cloneConfig(original), c.Node(leader).OwnStatus()
				switch name {
				case "out of its reach", "of the leader, out of its reach":
					c.Net.Cut(cfg.ID+"-clone", cfg.ID)
				case "with the same address":
					cfg.PeerAddr = c.Net.Addr(cfg.ID)
				}
				if err := c.runClone(cfg); !strings.Contains(err.Error(), "still runs at "+c.Net.Addr(cfg.ID)) {
					t.Errorf("the twin stopped with %v", err)
				}
				if _, err := cluster.Open(cfg); !errors.As(err, new(*cluster.FolderError)) {
					t.Errorf("its next start: %v", err)
				}
				after := c.Node(leader).OwnStatus()
				if after.ConfigIndex != before.ConfigIndex || after.Term != before.Term || !c.writesLarge(original) {
					t.Errorf("the twin has disturbed the cluster: %+v", after)
				}
			})
		})
	}
}

func TestKeepVoters_RemovesOnlyAVoterThatWasReplaced_NoRace(t *testing.T) {
	tier.NoRace(t)
	for keep, want := range map[int]int{0: 4, 3: 3} {
		opts := ordinary(211)
		opts.Configure = func(cfg *cluster.Config) { cfg.KeepVoters, cfg.Timeout = keep, 200*time.Millisecond }
		inBubble(t, opts, func(t *testing.T, c *Cluster, _ *History) {
			leader, followers := c.Node(c.settled()), c.Followers()
			expect := func(after time.Duration, members int) {
				t.Helper()
				if time.Sleep(after); len(leader.OwnStatus().Members) != members {
					t.Fatalf("KeepVoters %d: got %+v, want %d members", keep, leader.OwnStatus().Members, members)
				}
			}
			replace := func() {
				s := c.Server(c.Add())
				if err := leader.AddMember(t.Context(), s.Name, c.Net.Addr(s.Name), false, 0); err != nil {
					t.Fatal(err)
				}
				c.AwaitVoter(s.number())
			}
			c.Retire(followers[0])
			expect(15*time.Second, 3)
			replace()
			if expect(time.Second, want); keep > 0 {
				c.Retire(followers[1])
				replace()
				expect(time.Second, 4) // it may only be restarting
				expect(15*time.Second, 3)
			}
		})
	}
}

func TestJoin_AtADeadMembersAddressNamesTheRemedy(t *testing.T) {
	inBubble(t, ordinary(212), func(t *testing.T, c *Cluster, _ *History) {
		leader, dead := c.Node(c.settled()), c.Server(c.Followers()[0])
		c.Retire(dead.number())
		next := c.Server(c.Add())
		c.Net.Swap(dead.Name, next.Name)
		err := leader.AddMember(t.Context(), next.Name, c.Net.Addr(next.Name), false, 0)
		if !strings.Contains(fmt.Sprint(err), "conclave cluster remove "+dead.Name) {
			t.Errorf("got %v", err)
		}
		c.Retire(next.number())
	})
}

func TestJoin_WithoutAQuorumNamesTheDeadVoters(t *testing.T) {
	opts := ordinary(213)
	opts.Configure = func(cfg *cluster.Config) { cfg.Join = append(cfg.Join, "n1:7500") }
	inBubble(t, opts, func(t *testing.T, c *Cluster, _ *History) {
		c.Kill(1)
		c.Kill(2)
		time.Sleep(3 * time.Second)
		next := c.Node(c.Add())
		c.Await("the advice", func() bool {
			why := fmt.Sprint(next.WhyNotReady())
			return strings.Contains(why, "conclave cluster remove") && strings.Contains(why, "n3")
		})
	})
}

// The leader appends the new member to its log, and sends that log to the new node only. The next leader lacks the entry.
func TestJoin_AsksAgainIfAChangeOfLeaderDropsTheRequest(t *testing.T) {
	var join []string
	opts := ordinary(214)
	opts.Configure = func(cfg *cluster.Config) { cfg.Join = append(cfg.Join, join...) }
	inBubble(t, opts, func(t *testing.T, c *Cluster, _ *History) {
		leader := c.settled()
		join = []string{c.Net.Addr(c.Server(leader).Name)}
		c.Isolate(leader)
		next := c.Add()
		c.Await("the uncommitted entry", func() bool { return len(c.Node(next).OwnStatus().Members) == 4 })
		c.Kill(leader)
		if members := c.Node(c.Leader()).OwnStatus().Members; len(members) != 3 {
			t.Fatalf("the next leader has the members %+v, want the first three", members)
		}
		c.AwaitVoter(next)
		c.Mend()
	})
}

func TestJoin_ANodeThatIsRemovedWhileItCatchesUpStaysOut(t *testing.T) {
	opts := ordinary(215)
	opts.Configure = func(cfg *cluster.Config) { cfg.Join = append(cfg.Join, "n1:7500") }
	inBubble(t, opts, func(t *testing.T, c *Cluster, _ *History) {
		leader := c.Node(c.settled())
		next := c.Server(c.Add())
		c.Await("the log", func() bool { return len(next.Node().OwnStatus().Members) > 0 })
		if err := leader.RemoveMember(t.Context(), next.Name, false, 0); err != nil {
			t.Fatal(err)
		}
		time.Sleep(30 * time.Second)
		if members := leader.OwnStatus().Members; len(members) != 3 {
			t.Errorf("got the members %+v, want the first three", members)
		}
		c.Retire(next.number())
	})
}

func TestG15_TwoRemovalsAtOnceKeepTheQuorum(t *testing.T) {
	opts := ordinary(220)
	opts.Nodes = 4
	inBubble(t, opts, func(t *testing.T, c *Cluster, _ *History) {
		leader, followers := c.settled(), c.Followers()
		c.Kill(followers[2])
		var removals sync.WaitGroup
		var errs [2]error
		for i := range errs {
			removals.Go(func() { errs[i] = c.Node(leader).RemoveMember(t.Context(), c.Server(followers[i]).Name, false, 0) })
		}
		removals.Wait()
		removed := slices.Index(errs[:], nil)
		if removed < 0 || !strings.Contains(fmt.Sprint(errs[1-removed]), "quorum would be lost") || !c.writesLarge(leader) {
			t.Fatalf("got %v, want one removal and one refusal", errs)
		}
		c.Retire(followers[removed])
	})
}
