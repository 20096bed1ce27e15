package sim

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"conclave/cluster"
	"conclave/fsm"
)

// These tests check that real nodes feed their write gates and pass on what those report. Packages admission and health
// test the decisions themselves.

// flood submits writes to a node without waiting for them, and returns a function that does.
func (c *Cluster) flood(i, writes int) (wait func()) {
	var open sync.WaitGroup
	lane := c.Node(i).NewLane()
	for range writes {
		open.Add(1)
		lane.Submit(single("flooded", fsm.Operation{Kind: fsm.OpDelete, Key: "k"}), func(*fsm.Result, error) { open.Done() })
	}
	return open.Wait
}

// admits asks a node's gate for a write as package api does, on a node that lacks CPU time.
func (c *Cluster) admits(i int, room string) bool {
	gate := c.Node(i).WriteGate()
	return !gate.Alert() || gate.Admit(time.Now(), "", room, true) == 0
}

func TestLoadControl_AFloodedNodeRefusesBusyRoomsFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, ordinary(1))
		leader, follower := c.settled(), c.Followers()[0]
		c.Server(follower).Disk.Hang()
		wait := c.flood(follower, 300)
		time.Sleep(400 * time.Millisecond)
		if c.admits(follower, "flooded") {
			t.Error("a node with 300 late writes admits another")
		}
		c.Server(follower).Disk.Work()
		wait()

		// The follower learns only from the log that the hall is busy.
		for i := range 30 {
			if _, err := c.Node(leader).Do(t.Context(), putKey(i)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Millisecond)
		}
		// The node finishes about 200 writes in the time that it lets them queue, and a quiet room may wait six times as long.
		wait = c.flood(follower, 500)
		if busy, quiet := c.admits(follower, hall), c.admits(follower, "quiet"); busy || !quiet {
			t.Errorf("the node admits a busy room: %t, and a quiet one: %t; want only the quiet one", busy, quiet)
		}
		wait()
	})
}

func TestLoadControl_TheBacklogOfAnElectionIsNoOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := ordinary(2)
		opts.Configure = func(cfg *cluster.Config) { cfg.Deadline = 10 * time.Second }
		c := Start(t, opts)
		leader, followers := c.settled(), c.Followers()
		c.Kill(leader)
		c.Kill(followers[1]) // so that the election lasts
		wait := c.flood(followers[0], 300)
		time.Sleep(5 * time.Second)
		if !c.Node(followers[0]).WriteGate().Alert() {
			t.Error("the gate does not know of the backlog")
		}
		if !c.admits(followers[0], hall) {
			t.Error("the node refuses a write because others wait for a leader")
		}
		wait()
	})
}

// Among busy nodes the leader's responses are late, and a follower's clients would be no better off elsewhere.
func TestLoadControl_AmongStarvedNodesAFollowerWaitsLongerForItsLeader(t *testing.T) {
	for _, starved := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := Start(t, ordinary(3))
			leader, follower := c.settled(), c.Followers()[0]
			if starved {
				for i := range 3 {
					c.Node(i).WriteGate().NoteStarved(time.Now())
				}
			}
			time.Sleep(2 * time.Second) // the heartbeats carry the reports and the verdict
			c.Net.Sever(c.Server(follower).Name, c.Server(leader).Name)
			time.Sleep(2700 * time.Millisecond)
			if got := c.isCutOff(follower); got == starved {
				t.Errorf("with starved nodes: %t, the follower sends its clients away: %t", starved, got)
			}
			c.Await("the follower to give up", func() bool { return c.isCutOff(follower) })
		})
	}
}
