package sim

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"conclave/cluster"
	"conclave/internal/tier"
)

// TestFounding_WhateverInterruptsTheFirstStart_NoRace: nodes die, come back, one of them without
// its disk, and see only some of the others while they found a cluster. There is never a
// second one. With three nodes there is one in the end, unless the founder lost its disk:
// whether it had founded, only an operator knows.
func TestFounding_WhateverInterruptsTheFirstStart_NoRace(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.NoRace(t)
	for _, nodes := range []int{3, 5} { // of five, any three may found
		founded := 0
		for seed := range uint64(25) {
			synctest.Test(t, func(t *testing.T) {
				clusters, emptied := interruptFounding(t, seed, nodes)
				if len(clusters) > 1 {
					t.Errorf("%d nodes, seed %d: clusters %v", nodes, seed, clusters)
				}
				if len(clusters) == 0 && nodes == 3 && emptied != 0 {
					t.Errorf("seed %d: no cluster, though n1 has its disk", seed)
				}
				founded += len(clusters)
			})
		}
		t.Logf("%d nodes: %d of 25 founded", nodes, founded)
	}
}

// TestFounding_ANodeThatHasPromisedFoundsNoSecondCluster: n1 has founded with n2 and n3, and
// n3 does not know it yet. It is cut off then, together with two empty nodes.
func TestFounding_ANodeThatHasPromisedFoundsNoSecondCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := ordinary(1)
		opts.Nodes = 5
		opts.Configure = func(cfg *cluster.Config) { cfg.BootstrapExpect = 3 }
		c := launch(t, opts)
		c.Net.Partition([]string{"n1", "n2", "n3"}, []string{"n4", "n5"})
		c.Await("n1 to found", func() bool { return c.Node(0).OwnStatus().ConfigIndex > 0 })
		if c.Node(2).OwnStatus().ConfigIndex > 0 {
			t.Fatal("n3 has the cluster's log already")
		}
		c.Net.Heal()
		c.Net.Partition([]string{"n1", "n2"}, []string{"n3", "n4", "n5"})
		time.Sleep(time.Minute)
		first := c.Node(0).View().Cluster()
		if first == "" {
			t.Error("n1 and n2 are a majority and do not serve")
		}
		for i := 2; i < 5; i++ {
			if second := c.Node(i).View().Cluster(); second != "" {
				t.Errorf("n%d belongs to %s beside %s", i+1, second, first)
			}
		}
		c.Net.Heal()
		c.AwaitReady()
	})
}

// interruptFounding returns the clusters that nodes have belonged to, and which node has
// lost its disk, -1 if none.
func interruptFounding(t *testing.T, seed uint64, nodes int) (clusters map[string]bool, emptied int) {
	opts := ordinary(seed)
	opts.Nodes = nodes
	opts.Configure = func(cfg *cluster.Config) { cfg.BootstrapExpect = 3 }
	c := launch(t, opts)
	rng := rand.New(rand.NewPCG(seed, 3))
	if nodes > 3 {
		c.part(rng)
	}
	clusters, emptied = map[string]bool{}, -1
	look := func() {
		for _, s := range c.Servers() {
			if node := s.Node(); node != nil && node.View().Cluster() != "" {
				clusters[node.View().Cluster()] = true
			}
		}
	}
	for range 20 {
		// Founding takes some milliseconds, every half second.
		time.Sleep(time.Duration(rng.IntN(4))*500*time.Millisecond + time.Duration(rng.IntN(20_000))*time.Microsecond)
		look()
		i := rng.IntN(nodes)
		switch kind := rng.IntN(4); {
		case kind == 0 || nodes > 3 && kind < 3:
			c.part(rng)
		case kind == 1:
			c.Net.Heal()
		default:
			if c.Node(i) == nil {
				c.Restart(i)
				break
			}
			c.Kill(i)
			if emptied < 0 && rng.IntN(2) == 0 {
				c.Wipe(i)
				emptied = i
			}
		}
	}
	c.Mend()
	time.Sleep(time.Minute)
	look()
	return clusters, emptied
}

// part has two groups of nodes not see each other.
func (c *Cluster) part(rng *rand.Rand) {
	groups := make([][]string, 2)
	for _, s := range c.Servers() {
		i := rng.IntN(2)
		groups[i] = append(groups[i], s.Name)
	}
	c.Net.Heal()
	c.Net.Partition(groups...)
}
