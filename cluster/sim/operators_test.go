package sim

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"conclave/cluster"
	"conclave/fsm"
)

// TestSim_Operators runs storms in which two operators change the members at once. It takes the variables of TestSim.
func TestSim_Operators(t *testing.T) { manyStorms(t, OperatorStorm, 2) }

func TestCheckMembers_FindsOutcomesThatNoOrderExplains(t *testing.T) {
	call := func(verb, addr string, err error) *memberCall {
		return &memberCall{memberChange: memberChange{verb: verb, addr: addr}, err: err, began: 3, ended: 4, settled: 5}
	}
	a, b := cluster.Member{PeerAddr: "a", Voter: true}, cluster.Member{PeerAddr: "b", Voter: true}
	type members = []cluster.Member
	for name, test := range map[string]struct {
		calls        []*memberCall // they overlap, and follow the addition of a
		right, wrong members
	}{
		"a removed node votes":     {[]*memberCall{call(verbRemove, "", nil), call(verbPromote, "", nil)}, nil, members{a}},
		"one name votes twice":     {[]*memberCall{call(verbReplace, "b", nil)}, members{b}, members{b, a}},
		"a refused removal stands": {[]*memberCall{call(verbRemove, "", &fsm.Refusal{})}, members{a}, nil},
		"an unknown removal adds":  {[]*memberCall{call(verbRemove, "", &cluster.UnknownError{})}, nil, members{b}},
		"a success is lost":        {[]*memberCall{call(verbReplace, "b", nil)}, members{b}, members{a}},
	} {
		check := func(listed members) error {
			first, last := call(verbAdd, "a", nil), call(verbList, "", nil)
			first.began, first.ended, last.began, last.ended, last.listed = 1, 2, 6, 7, listed
			return checkMembers(append(append([]*memberCall{first}, test.calls...), last))
		}
		if right, wrong := check(test.right), check(test.wrong); right != nil || wrong == nil {
			t.Errorf("%s: got %v for the right members, and %v for the wrong ones", name, right, wrong)
		}
	}
}

// withSpares runs a test on a cluster whose further machines all have the contested name.
func withSpares(t *testing.T, replicaFlag bool, test func(t *testing.T, c *Cluster, leader *cluster.Node)) {
	t.Helper()
	opts := ordinary(980)
	opts.Configure = func(cfg *cluster.Config) {
		cfg.Network = responseLosingNetwork{cfg.Network}
		if cfg.BootstrapExpect == 0 {
			cfg.ID, cfg.Replica = contested, replicaFlag
		}
	}
	inBubble(t, opts, func(t *testing.T, c *Cluster, _ *History) {
		test(t, c, c.Node(c.settled()))
		for _, s := range c.Servers()[3:] {
			c.Retire(s.number())
		}
	})
}

// spare starts another machine, and returns its address.
func (c *Cluster) spare() string { return c.Net.Addr(c.Server(c.Add()).Name) }

func (c *Cluster) succeeds(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// wantMembers checks the members once the leader has had the time for a promotion.
func (c *Cluster) wantMembers(voters, others int) {
	c.t.Helper()
	time.Sleep(5 * time.Second)
	votes := map[bool]int{}
	for _, m := range c.Node(c.Leader()).OwnStatus().Members {
		votes[m.Voter]++
	}
	if votes[true] != voters || votes[false] != others {
		c.t.Fatalf("got %d voters and %d others, want %d and %d", votes[true], votes[false], voters, others)
	}
}

func TestG15_AReplacedReplicaDoesNotVote(t *testing.T) {
	withSpares(t, false, func(t *testing.T, c *Cluster, leader *cluster.Node) {
		c.succeeds(leader.AddMember(t.Context(), contested, c.spare(), true, 0))
		c.AwaitReady()
		c.Retire(3)
		addr := c.spare()
		for range 2 {
			c.succeeds(leader.ReplaceMember(t.Context(), contested, addr, false, 0))
			c.wantMembers(3, 1)
		}
		c.Kill(4)
		c.Wipe(4)
		c.Restart(4)
		c.AwaitReady()
		c.wantMembers(3, 1)
	})
}

func TestG15_AReplicasSuccessorDoesNotVoteAfterAFailover(t *testing.T) {
	withSpares(t, false, func(t *testing.T, c *Cluster, leader *cluster.Node) {
		c.succeeds(leader.AddMember(t.Context(), contested, c.spare(), true, 0))
		c.AwaitReady()
		c.Retire(3)
		addr, dying := c.spare(), c.Leader()
		follower, replaced := c.Node((dying+1)%3), make(chan error, 1)
		go func() { replaced <- follower.ReplaceMember(t.Context(), contested, addr, false, 0) }()
		for len(follower.OwnStatus().Members) == 4 {
			if len(replaced) > 0 {
				t.Fatalf("the replacement has ended before the failover: %v", <-replaced)
			}
			time.Sleep(100 * time.Microsecond)
		}
		c.Kill(dying)
		c.succeeds(<-replaced)
		c.Restart(dying)
		c.wantMembers(3, 1)
	})
}

func TestG15_ANodesReplicaFlagAppliesToANewName(t *testing.T) {
	withSpares(t, true, func(t *testing.T, c *Cluster, leader *cluster.Node) {
		addr := c.spare()
		for range 2 {
			c.succeeds(leader.AddMember(t.Context(), contested, addr, false, 0))
			c.wantMembers(3, 1)
		}
		c.succeeds(leader.Promote(t.Context(), contested, 0))
		c.succeeds(leader.AddMember(t.Context(), contested, addr, false, 0))
		c.wantMembers(4, 0)
		c.Retire(3)
		c.succeeds(leader.ReplaceMember(t.Context(), contested, c.spare(), false, 0))
		c.wantMembers(4, 0)
		c.Retire(4)
		c.succeeds(leader.ReplaceMember(t.Context(), contested, c.spare(), true, 0))
		c.wantMembers(3, 1)
	})
}

func TestG15_APromotionUndoesNoRemoval(t *testing.T) {
	withSpares(t, true, func(t *testing.T, c *Cluster, leader *cluster.Node) {
		c.succeeds(leader.AddMember(t.Context(), contested, c.spare(), true, 0))
		c.wantMembers(3, 1)
		removed := make(chan error)
		go func() { removed <- leader.RemoveMember(t.Context(), contested, false, 0) }()
		time.Sleep(time.Microsecond)
		_ = leader.Promote(t.Context(), contested, 0) // either outcome is right
		c.succeeds(<-removed)
		c.wantMembers(3, 0)
	})
}

func TestG15_OfTwoMachinesWithOneNameOneJoins(t *testing.T) {
	withSpares(t, false, func(t *testing.T, c *Cluster, leader *cluster.Node) {
		outcomes := make(chan error)
		for _, addr := range []string{c.spare(), c.spare()} {
			go func() { outcomes <- leader.AddMember(t.Context(), contested, addr, true, 0) }()
		}
		refusal, refused := errors.AsType[*fsm.Refusal](errors.Join(<-outcomes, <-outcomes))
		if !refused || refusal.Details.Reason != "taken" {
			t.Errorf("got the refusal %v", refusal)
		}
		c.wantMembers(3, 1)
	})
}

func TestG15_AfterALostResponseOnlyASuccessIsCertain(t *testing.T) {
	withSpares(t, false, func(t *testing.T, c *Cluster, leader *cluster.Node) {
		follower, call := c.Node(c.Followers()[0]), &memberCall{}
		ctx := context.WithValue(t.Context(), memberCallKey{}, call)
		call.loseResponse.Store(true)
		c.succeeds(follower.AddMember(ctx, contested, c.spare(), true, 0))
		call.loseResponse.Store(true)
		call.err = follower.RemoveMember(ctx, contested, false, leader.OwnStatus().ConfigIndex)
		if !call.unknown() {
			t.Errorf("got %v", call.err)
		}
		c.wantMembers(3, 0)
	})
}

func TestG15_ACutOffLeaderConfirmsNoAddition(t *testing.T) {
	withSpares(t, false, func(t *testing.T, c *Cluster, leader *cluster.Node) {
		c.Isolate(c.Leader())
		addr, outcomes := c.spare(), make(chan error, 2)
		for range 2 {
			go func() { outcomes <- leader.AddMember(t.Context(), contested, addr, false, 0) }()
			time.Sleep(50 * time.Millisecond)
		}
		if first, second := <-outcomes, <-outcomes; first == nil || second == nil {
			t.Errorf("got %v and %v", first, second)
		}
	})
}

func TestMembers_ChangesCanBeChainedThroughAFollowerThatLags(t *testing.T) {
	withSpares(t, false, func(t *testing.T, c *Cluster, _ *cluster.Node) {
		i := c.Followers()[0]
		c.Lag(i, 100*time.Millisecond)
		c.succeeds(c.Node(i).AddMember(t.Context(), contested, c.spare(), true, 0))
		c.succeeds(c.Node(i).RemoveMember(t.Context(), contested, false, c.Node(i).Status(t.Context()).ConfigIndex))
	})
}

// alias makes an address lead to the machine at another one.
func (n *Network) alias(addr, of string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.addrs[addr] = n.addrs[of]
}

func TestMembers_AnotherHostNameIsNoClone(t *testing.T) {
	withSpares(t, false, func(t *testing.T, c *Cluster, leader *cluster.Node) {
		for _, s := range c.Servers() {
			c.Net.alias("alias:7500", c.Net.Addr(s.Name))
			c.succeeds(leader.AddMember(t.Context(), s.Name, "alias:7500", false, 0))
			c.wantAt(s.Name, c.Net.Addr(s.Name))
		}
	})
}

func TestKeepVoters_ANewMachineGetsOnlyASilentMembersAddress(t *testing.T) {
	opts := ordinary(981)
	opts.Configure = func(cfg *cluster.Config) {
		cfg.Timeout = 500 * time.Millisecond
		cfg.KeepVoters, cfg.Join = 3, []string{"n1:7500", "n2:7500", "n3:7500"}
	}
	inBubble(t, opts, func(t *testing.T, c *Cluster, _ *History) {
		c.settled()
		old, fresh := c.Server(c.Followers()[0]), c.add()
		addr := c.Net.Addr(old.Name)
		c.Net.Move("n4", addr)
		c.Restart(fresh)
		time.Sleep(time.Second)
		c.wantAt(old.Name, addr)
		c.Retire(old.number())
		c.AwaitVoter(fresh)
		c.wantAt("n4", addr)
		if status := fmt.Sprint(c.Node(fresh).Status(t.Context())); !strings.Contains(status, "has taken its address") {
			t.Errorf("the status does not explain the placeholder: %s", status)
		}
		c.wantMembers(4, 0)
		time.Sleep(25 * time.Second)
		c.wantMembers(3, 0)
	})
}
