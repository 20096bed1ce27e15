package sim

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fxamacker/cbor/v2"

	"conclave/cluster"
	"conclave/fsm"
	"conclave/internal/tier"
)

// With three voters, a leader promises commits to its followers, and answers their reads without a round
// (consensus/promise.go). Each of these schedules needs one condition of the proofs. TestBroken runs them without it.
var promiseSchedules = []struct {
	defect, guards string
	wants          string // the complaint about the defect
	nodes          int
	run            func(t testing.TB, c *Cluster, h *History)
}{
	{"forgetPromises", "the reads' wait for a promise", "stale read", 3, readAfterPromise},
	{"promiseBeforeSync", "the leader's own disk before a promise", "has not written", 3, promiseFromOneDisk},
	{"countReplicas", "a voter at the other end of a promise", "minority has acknowledged", 3, promiseToReplica},
	{"countFourAsThree", "the limit of three voters", "minority has acknowledged", 4, promiseAmongFour},
	{"missChangeOfMembers", "the latest members for a promise", "minority has acknowledged", 3, promiseAfterGrowth},
	{"skipReadTerm", "the follower's term in a read", "deposed leader", 3, readOfAnotherTerm},
}

func promiseFromOneDisk(t testing.TB, c *Cluster, h *History) { oneDisk(t, c, h) }
func promiseToReplica(t testing.TB, c *Cluster, _ *History) {
	pairIsNoMajority(t, c, c.addMember(true))
}

func promiseAmongFour(t testing.TB, c *Cluster, _ *History) { pairIsNoMajority(t, c, c.Followers()[0]) }

func promiseAfterGrowth(t testing.TB, c *Cluster, h *History) {
	follower := c.Followers()[0]
	c.NewClient(h, "eve").On(follower).put("k")
	c.AwaitVoter(c.addMember(false))
	c.AwaitVoter(c.addMember(false))
	pairIsNoMajority(t, c, follower)
}

// promiseOptions returns the options for a schedule.
func promiseOptions(nodes int) Options {
	opts := distant(6, 10*time.Millisecond)
	opts.Nodes = nodes
	return opts
}

func TestG1_Promises_NoRace(t *testing.T) {
	tier.NoRace(t)
	for _, schedule := range promiseSchedules {
		t.Run(schedule.guards, func(t *testing.T) {
			inBubble(t, promiseOptions(schedule.nodes), func(t *testing.T, c *Cluster, h *History) {
				schedule.run(t, c, h)
			})
		})
	}
}

// addMember starts a node, adds it to the cluster, and waits until it serves.
func (c *Cluster) addMember(replica bool) int {
	c.t.Helper()
	i := c.Add()
	name := c.Server(i).Name
	if err := c.Node(c.Leader()).AddMember(context.Background(), name, c.Net.Addr(name), replica, 0); err != nil {
		c.t.Fatal(err)
	}
	c.AwaitReady()
	return i
}

// outrunLeader has a follower acknowledge a command that the leader cannot commit for 200 ms: that follower's responses
// are lost, and the other follower's disk stalls. The other follower still confirms read rounds.
func outrunLeader(t testing.TB, c *Cluster, k *Client, cmd *fsm.Command) (leader int, op *Op) {
	leader = c.settled()
	fast, stalled := c.Followers()[0], c.Followers()[1]
	c.Server(stalled).Disk.Hang()
	time.AfterFunc(7*time.Millisecond, func() { c.Net.Cut(c.Server(fast).Name, c.Server(leader).Name) })
	time.AfterFunc(200*time.Millisecond, c.Server(stalled).Disk.Work)
	op = k.On(fast).Do(cmd)
	if op.Outcome != Applied || c.Node(leader).View().Rev() >= op.Result.Rev {
		t.Fatalf("the follower is not ahead of the leader: %v", op)
	}
	return leader, op
}

func readAfterPromise(t testing.TB, c *Cluster, h *History) {
	k := c.NewClient(h, "ada")
	leader, _ := outrunLeader(t, c, k, single(hall, fsm.Operation{Kind: fsm.OpPut, Key: "k", Value: k.value()}))
	time.Sleep(time.Millisecond) // at the same moment, the two would count as concurrent
	if k.On(leader).Read(hall, "k") == nil {
		t.Fatal("the leader served no read")
	}
}

// pairIsNoMajority cuts the leader and another node off from the rest. Those two must acknowledge nothing, and serve no
// read.
func pairIsNoMajority(t testing.TB, c *Cluster, other int) {
	leader := c.settled()
	pair, rest := []string{c.Server(leader).Name, c.Server(other).Name}, []string{}
	for _, s := range c.Servers() {
		if !slices.Contains(pair, s.Name) {
			rest = append(rest, s.Name)
		}
	}
	c.Net.Partition(pair, rest)
	ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
	defer cancel()
	read := make(chan error)
	go func() {
		_, err := c.Node(other).Read(ctx)
		read <- err
	}()
	if _, err := c.Node(other).Do(ctx, putKey(0)); err == nil {
		t.Error("a minority has acknowledged a write")
	}
	if <-read == nil {
		t.Error("a minority has served a read")
	}
}

// readOfAnotherTerm gives a leader that does not yet know of its successor a question from a node in the new term.
func readOfAnotherTerm(t testing.TB, c *Cluster, h *History) {
	const methodReadIndex = 5
	old, follower := c.settled(), c.Followers()[0]
	c.Net.mu.Lock()
	callee, from := c.Net.hosts[c.Server(old).Name].channel, c.Net.hosts[c.Server(follower).Name].channel.self
	c.Net.mu.Unlock()
	c.Isolate(old)
	c.NewClient(h, "ada").On(follower).put("k")
	if c.Node(old).OwnStatus().Leader != c.Server(old).Name {
		t.Fatal("the old leader has stepped down already")
	}
	question, err := cbor.Marshal(map[int]uint64{1: c.Node(follower).OwnStatus().Term})
	if err != nil {
		t.Fatal(err)
	}
	answer := make(chan error, 1)
	callee.handle(from, methodReadIndex, question, func(_ []byte, err error) { answer <- err }, nil)
	if <-answer == nil {
		t.Error("a deposed leader has given a read index")
	}
}

// acquireStage returns a command that takes the lock of the stage, for a minute.
func acquireStage() *fsm.Command {
	return &fsm.Command{
		Kind: fsm.CommandAcquire, Room: hall, Open: opened(),
		Acquire: &fsm.Acquire{Store: store, Key: stage, Lock: fsm.LockRequest{TTL: time.Minute.Milliseconds()}},
	}
}

// stageLease returns the lease of the stage's holder, as a node knows it.
func (c *Cluster) stageLease(i int) fsm.LeaseRef {
	holder := c.Node(i).View().Session(hall).Lock(store, stage).Oldest()
	return fsm.LeaseRef{Room: hall, Store: store, Key: stage, Fence: holder.Fence, Owner: holder.Owner}
}

// The holder of a lock may know of it before the leader does.
func TestPromise_LeaseThatTheLeaderHasNotApplied_NoRace(t *testing.T) {
	tier.NoRace(t)
	for name, ask := range map[string]func(context.Context, *cluster.Node, fsm.LeaseRef) (time.Duration, error){
		"renewed": func(ctx context.Context, n *cluster.Node, ref fsm.LeaseRef) (time.Duration, error) {
			return n.Renew(ctx, ref)
		},
		"asked for its time": func(ctx context.Context, n *cluster.Node, ref fsm.LeaseRef) (time.Duration, error) {
			return n.TimeLeft(ctx, []fsm.LeaseRef{ref})[ref], nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, promiseOptions(3))
				k := c.NewClient(NewHistory(), "ada")
				k.caller.Owner = k.Name
				leader, _ := outrunLeader(t, c, k, acquireStage())
				left, err := ask(t.Context(), c.Node(leader), c.stageLease(k.at.number()))
				if err != nil || left < 59*time.Second {
					t.Errorf("%v are left, %v; want about a minute", left, err)
				}
			})
		})
	}
}

// A follower may acknowledge the end of a lease before the leader has applied it. The next holder may have the lock by
// then, so the leader must confirm no renewal.
func TestPromise_ReleaseThatTheLeaderHasNotApplied_NoRace(t *testing.T) {
	tier.NoRace(t)
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, promiseOptions(3))
		k := c.NewClient(NewHistory(), "ada").On(c.settled())
		k.caller.Owner = k.Name
		fence := k.hold(t, time.Minute)
		leader, _ := outrunLeader(t, c, k, single(hall, fsm.Operation{Kind: fsm.OpRelease, Key: stage, Fence: fence}))
		_, err := c.Node(leader).Renew(t.Context(), k.leaseOf(fence))
		if refusal, ok := errors.AsType[*fsm.Refusal](err); !ok || refusal.Code != fsm.CodeNotHolder {
			t.Errorf("got %v, want not_holder", err)
		}
	})
}

// A leader that does not know of its successor yet must not tell a holder that it has lost its lock.
func TestRenew_DeposedLeaderRefusesNothing_NoRace(t *testing.T) {
	tier.NoRace(t)
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, promiseOptions(3))
		old, follower := c.settled(), c.Followers()[0]
		c.Isolate(old)
		k := c.NewClient(NewHistory(), "ada").On(follower)
		k.caller.Owner = k.Name
		k.Do(acquireStage())
		if c.Node(old).OwnStatus().Leader != c.Server(old).Name {
			t.Fatal("the old leader has stepped down already")
		}
		_, err := c.Node(old).Renew(t.Context(), c.stageLease(follower))
		if _, ok := errors.AsType[*cluster.UnavailableError](err); !ok {
			t.Errorf("got %v, want unavailable", err)
		}
	})
}

// Nor may it answer an operator from its own list of members, or claim to be the leader that the operator wants.
func TestMembers_DeposedLeaderAnswersNothing_NoRace(t *testing.T) {
	tier.NoRace(t)
	type ask func(ctx context.Context, old *cluster.Node, added string, config uint64) error
	for name, ask := range map[string]ask{
		"a member that its successor has added": func(ctx context.Context, n *cluster.Node, id string, _ uint64) error {
			return n.RemoveMember(ctx, id, false, 0)
		},
		"its successor's configuration": func(ctx context.Context, n *cluster.Node, _ string, config uint64) error {
			return n.Demote(ctx, n.ID(), config)
		},
		"a transfer to itself": func(ctx context.Context, n *cluster.Node, _ string, _ uint64) error {
			return n.Transfer(ctx, n.ID())
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, promiseOptions(3))
				old, follower := c.settled(), c.Node(c.Followers()[0])
				added := c.Server(c.Add()).Name
				c.Isolate(old)
				if _, err := follower.Do(t.Context(), putKey(0)); err != nil {
					t.Fatal(err)
				}
				if err := follower.AddMember(t.Context(), added, c.Net.Addr(added), true, 0); err != nil {
					t.Fatal(err)
				}
				if c.Node(old).OwnStatus().Leader != c.Server(old).Name {
					t.Fatal("the old leader has stepped down already")
				}
				err := ask(t.Context(), c.Node(old), added, follower.OwnStatus().ConfigIndex)
				if _, ok := errors.AsType[*cluster.UnavailableError](err); !ok {
					t.Errorf("got %v, want unavailable", err)
				}
			})
		})
	}
}

// A follower's read index may be only promised. If the entry is lost with the leader, the log may not grow that far.
func TestRead_PromisedIndexIsNeverReached_NoRace(t *testing.T) {
	tier.NoRace(t)
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, promiseOptions(3))
		leader, followers := c.settled(), c.Followers()
		for _, f := range followers {
			c.Lag(f, 100*time.Millisecond)
		}
		var writes sync.WaitGroup
		defer writes.Wait()
		for i := range 8 {
			writes.Go(func() { _, _ = c.Node(leader).Do(t.Context(), putKey(i)) })
			time.Sleep(3 * time.Millisecond)
		}
		time.AfterFunc(15*time.Millisecond, func() { c.Isolate(leader) })
		began := time.Now()
		_, err := c.Node(followers[0]).Read(t.Context())
		if took := time.Since(began); err != nil || took < 100*time.Millisecond {
			t.Errorf("the read took %v: %v; want it to wait for the next leader", took, err)
		}
	})
}
