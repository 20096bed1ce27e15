package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/fsm"
	"conclave/internal/tier"
)

// TestUpgradeFromRelease is `make upgrade`. Peers write all the time, and the nodes are a round trip of 10 ms apart, so
// that entries overlap. After each step, the stories so far must hold.
func TestUpgradeFromRelease(t *testing.T) {
	tier.Long(t)
	_, old := builtRelease(t)
	c := prepareCluster(t, 3)
	for _, n := range c.nodes {
		n.program = old
		interpose(t, n).slow(5 * time.Millisecond)
	}
	c.found(append(patientNode, "--compare-interval", "300ms")...)
	u := &upgradeTrial{testCluster: c}
	defer u.startLoad()()
	u.stories = append(u.stories, tellStory(c.nodes[0], "first", c.nodes[1].restartWithSnapshot))

	u.roll(binary)
	c.nodes[2].restartWithSnapshot() // the old program must read it
	u.roll(old)
	u.roll(binary)
	const cronJob = "conclave lock cron job --lasting -- conclave put cron-results k 1 --lasting"
	if out, code := c.nodes[0].shell(binary, cronJob); code != cli.ExitDone {
		t.Errorf("a job's write needs the new rules: %s", out)
	}
	c.finishUpgrade()
	c.keepsBackendRoom(old)
	u.verify(c.nodes[0])
	u.replace(binary, c.nodes...)
}

// The last release may still be under the rules before its own. An upgraded follower then has the old leader begin
// the oldest writable rules, and can go back afterwards.
func TestUpgradeFromRelease_with_an_unfinished_upgrade(t *testing.T) {
	tier.Long(t)
	_, old := builtRelease(t)
	c, first := one(t, append(patientNode, "--accept-copy", "--timeout", "1s")...)
	noError(t, unpack(filepath.Join(releases, "7d8d8bb", "data-snapshot-stopped.tar.gz"), first.data))
	var s story
	noError(t, json.Unmarshal([]byte(fileText(t, first.data, storyFile)), &s))
	second := c.add("n2", append(patientNode, "--join", first.dialled())...)
	for _, n := range c.nodes {
		n.program = old
		n.start()
		n.ready()
	}
	if u := first.status().Upgrade; u == nil || u.Rules != fsm.OldestWritableRules {
		t.Fatalf("the upgrade is %+v, want an unfinished one", u)
	}
	for _, program := range []string{binary, old} {
		second.stop()
		second.program = program
		second.start()
		second.ready()
		eventually(t, "the old leader has finished its upgrade", func() bool { return first.status().Upgrade == nil })
		s.check(second)
	}
}

type upgradeTrial struct {
	*testCluster
	stories []*story
	writes  atomic.Int64 // of the load, acknowledged
}

// roll replaces the program of one node after the other.
func (u *upgradeTrial) roll(program string) {
	for _, n := range u.nodes {
		u.replace(program, n)
	}
}

// replace ends the nodes, and starts them with another program. It kills n2, and all but the first of several.
func (u *upgradeTrial) replace(program string, nodes ...*testNode) {
	for i, n := range nodes {
		if n.id == "n2" || i > 0 {
			n.kill()
		} else if code := n.stop(); code != cli.ExitDone {
			u.t.Fatalf("%s ended with %d", n.id, code)
		}
	}
	for _, n := range nodes {
		n.program = program
		n.start()
	}
	for _, n := range u.nodes {
		n.ready()
	}
	u.verify(nodes...)
}

// verify checks the stories through the nodes, and adds one. Then the load must go on, and the replicas must agree.
func (u *upgradeTrial) verify(nodes ...*testNode) {
	n, writes := nodes[0], u.writes.Load()
	mixed := slices.ContainsFunc(u.nodes, func(other *testNode) bool { return other.program != n.program })
	stories := u.stories
	if mixed { // the others wait until all nodes have this program
		stories = stories[max(0, len(stories)-2):]
	}
	var checking sync.WaitGroup
	for _, s := range stories {
		checking.Go(func() {
			for _, n := range nodes {
				u.t.Run(n.id+" has "+s.Room, func(t *testing.T) { s.check(&testNode{t: t, http: n.http, ca: n.ca}) })
			}
		})
	}
	checking.Wait()
	u.stories = append(u.stories, tellStory(n, fmt.Sprint("story-", len(u.stories)), func() {}))
	eventually(u.t, "the load goes on", func() bool { return u.writes.Load() > writes || u.t.Failed() })
	if u.t.Failed() {
		u.t.FailNow()
	}
	u.t.Logf("%s runs version %s; %d writes of the load so far", n.id, n.member(n.id).Version, u.writes.Load())
	if mixed {
		return // versions have different hashes
	}
	applied := float64(n.member(n.id).Applied)
	for _, other := range u.nodes {
		eventually(u.t, other.id+" has the state of the majority", func() bool {
			return other.gauge("conclave_state_agreed_index") >= applied
		})
	}
}

// startLoad lets peers count, each under a lock of its own. No write may fail, get lost or be applied twice.
func (u *upgradeTrial) startLoad() (stop func()) {
	t, ctx := u.t, u.t.Context()
	_, err := u.http(0).OpenRoom(ctx, "load", client.Grace(10*time.Minute), client.Profile("large"))
	noError(t, err)
	var (
		stopped atomic.Bool
		peers   sync.WaitGroup
	)
	for i := range 6 {
		c, err := client.Dial(ctx, clientConfig(t, u.urls(0)...))
		noError(t, err)
		room, err := c.Join(ctx, "load", client.JoinOptions{})
		noError(t, err)
		key := fmt.Sprint("count-", i)
		lock, err := room.Lock(ctx, key)
		noError(t, err)
		peers.Go(func() {
			defer c.Close()
			for count := uint64(1); !stopped.Load(); count++ {
				limited, cancel := context.WithTimeout(ctx, patience)
				sum, err := room.Add(limited, key, 1, client.Fence(lock.Fence()))
				cancel()
				if err != nil || sum.Version != count || string(sum.Value) != fmt.Sprint(count) {
					t.Errorf("write %d of %s: got %+v, %v", count, key, sum, err)
					return
				}
				u.writes.Add(1)
				time.Sleep(20 * time.Millisecond) // the pace of a person who drags something
			}
		})
	}
	return func() {
		stopped.Store(true)
		peers.Wait()
	}
}
