package sim

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"conclave/cluster"
	"conclave/fsm"
)

// Each schedule here needs one safety condition that storms rarely put to the test.

// briefly returns a context that ends before a leader notices that it is cut off.
func briefly(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	t.Cleanup(cancel)
	return ctx
}

// Its successor would not know of the renewal, and would grant the lock while the holder still relies on it.
func TestG5_ALeaderThatIsCutOffRenewsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, ordinary(1))
		i := c.settled()
		leader, k := c.Node(i), c.NewClient(NewHistory(), "ada").On(i)
		k.caller.Owner = k.Name
		lease := k.leaseOf(k.hold(t, time.Minute))
		joined, err := leader.Do(t.Context(), &fsm.Command{
			Kind: fsm.CommandJoin, Room: hall, Open: opened(),
			Join: &fsm.Join{Key: "key", Node: leader.ID(), Incarnation: leader.Incarnation()},
		})
		if err != nil || joined.Refusal != nil {
			t.Fatal(joined, err)
		}
		refs := []fsm.LeaseRef{lease, {Room: hall, Peer: joined.Peer}} // with a TTL, and without
		for _, cutOff := range []bool{false, true} {
			for _, ref := range refs {
				if _, err := leader.Renew(briefly(t), ref); (err != nil) != cutOff {
					t.Errorf("cut off: %v; the renewal of %+v got %v", cutOff, ref, err)
				}
			}
			if left, err := leader.RenewAll(briefly(t), refs); (err != nil) != cutOff || len(left) > 0 {
				t.Errorf("cut off: %v; renewing both at once left %v, and got %v", cutOff, left, err)
			}
			c.Isolate(i)
		}
	})
}

func TestG2_ReplicasConfirmNoRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, ordinary(1))
		leader, voters := c.settled(), c.Followers()
		name := func(i int) string { return c.Server(i).Name }
		threeOfFive := []string{name(leader), name(c.addMember(true)), name(c.addMember(true))}
		c.Net.Partition(threeOfFive, []string{name(voters[0]), name(voters[1])})
		if _, err := c.Node(leader).Read(briefly(t)); err == nil {
			t.Error("one voter of three has served a read")
		}
	})
}

func TestG2_AFollowerReadsWhatWasPromisedToAnother(t *testing.T) {
	inBubble(t, promiseOptions(3), func(t *testing.T, c *Cluster, h *History) {
		k, stalled := c.NewClient(h, "ada"), c.Followers()[1]
		_, op := outrunLeader(t, c, k, single(hall, fsm.Operation{Kind: fsm.OpPut, Key: "k", Value: k.value()}))
		if v, err := c.Node(stalled).Read(t.Context()); err != nil || v.Rev() < op.Result.Rev {
			t.Errorf("the read lacks an acknowledged write: %v", err)
		}
	})
}

func TestG15_ANodeThatIsBehindGetsNoVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := ordinary(1)
		opts.Configure = func(cfg *cluster.Config) { cfg.Timeout, cfg.Deadline = 5*time.Second, time.Minute }
		c := Start(t, opts)
		leader, added := c.Node(c.settled()), c.Add()
		behind := c.Server(added)
		if err := leader.AddMember(t.Context(), behind.Name, c.Net.Addr(behind.Name), false, 0); err != nil {
			t.Fatal(err)
		}
		c.Await("it to catch up", func() bool {
			_, err := behind.Node().Stale()
			return err == nil
		})
		behind.Disk.Hang()
		for i := range 300 {
			if _, err := leader.Do(t.Context(), putKey(i)); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(15 * time.Second)
		if _, refused := errors.AsType[*fsm.Refusal](leader.Promote(t.Context(), behind.Name, 0)); !refused {
			t.Error("its promotion was not refused")
		}
		members := leader.OwnStatus().Members
		if slices.ContainsFunc(members, func(m cluster.Member) bool { return m.ID == behind.Name && m.Voter }) {
			t.Error("it votes")
		}
		behind.Disk.Work()
		time.Sleep(20 * time.Second) // cheaper than polling for that long
		c.AwaitVoter(added)
	})
}

// One of four voters is dead. The cluster can spare either of two others, but not both.
func TestG15_TwoRemovalsDoNotCountOnEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, promiseOptions(4))
		leader, followers := c.Node(c.settled()), c.Followers()
		c.Kill(followers[0])
		results := make(chan error)
		for _, i := range followers[1:] {
			go func() { results <- leader.RemoveMember(t.Context(), c.Server(i).Name, false, 0) }()
		}
		first, second := <-results, <-results
		if _, refused := errors.AsType[*fsm.Refusal](second); first != nil || !refused {
			t.Errorf("got %v and %v, want a success and a refusal", first, second)
		}
	})
}
