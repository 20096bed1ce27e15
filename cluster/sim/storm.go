package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"conclave/cluster"
	"conclave/fsm"
)

// Storm is a workload of clients, and a schedule of faults during it.
type Storm struct {
	Seed     uint64
	Duration time.Duration // of the faults
	Calm     bool          // no faults, only the workload
	Wipes    bool          // the faults include wiped disks, one at a time
	Moves    bool          // the faults include nodes that replace others, one at a time
	Replica  bool          // Run adds a node that never votes
	Upgrades bool          // see WithUpgrade
	Compact  bool          // short faults, and only a part of the workload: for runs with many seeds
	Think    time.Duration // about the time between two requests of a client; 0: the default
	Schedule Schedule      // if not nil, used instead of the one drawn from the seed
	Roles    []string      // if not nil, only these parts of the workload run

	fills      bool // the cluster is often full: see fillingRoles
	checksLive bool // set by Run: the checkers of other workloads do not expect the writes of checkLive
}

// Rooms and keys of the workload.
const (
	hall  = "hall"  // one session for the whole run
	lobby = "lobby" // sessions begin and end
	stage = "stage" // the locked key, in the hall
)

// pace returns the limits for the times of the storm's faults.
func (s Storm) pace() faultPace {
	if s.Compact {
		return faultPace{calm: 600 * time.Millisecond, fault: 1200 * time.Millisecond}
	}
	return faultPace{calm: 4 * time.Second, fault: 6 * time.Second}
}

// configure returns a function that sets a node's timeouts for the storm. With short, nodes keep a short log, so that
// snapshots are taken, and sent to nodes that were away.
func (s Storm) configure(timeout time.Duration, short bool) func(*cluster.Config) {
	return func(cfg *cluster.Config) {
		cfg.Timeout, cfg.DiskLimit = timeout, s.pace().diskLimit()
		cfg.Settings = changingSettings(timeout)
		if s.Compact {
			cfg.Deadline = time.Second
		}
		if short {
			cfg.SnapshotThreshold, cfg.TrailingLogs = 100, 20
			if s.Compact {
				cfg.SnapshotThreshold, cfg.TrailingLogs = 30, 10
			}
		}
	}
}

// role is a part of the workload: count clients that do the same.
type role struct {
	name  string
	count int
	run   func(k *Client, i int, stop <-chan struct{})
}

// chooseRoles returns the roles of the storm: all of them or, in a compact storm, some that depend on the seed.
func (s Storm) chooseRoles() []role {
	ttl := 2 * time.Second
	if s.Compact {
		ttl = 500 * time.Millisecond
	}
	all := []role{
		{"register", 3, func(k *Client, _ int, stop <-chan struct{}) {
			k.Registers(hall, []string{"a", "b", "c"}, stop)
		}},
		{"hallwatch", 2, func(k *Client, _ int, stop <-chan struct{}) { k.Watches(hall, stop) }},
		{"locker", 3, func(k *Client, _ int, stop <-chan struct{}) { k.Locks(hall, stage, ttl, stop) }},
		{"intruder", 1, func(k *Client, _ int, stop <-chan struct{}) { k.Intrudes(hall, stage, stop) }},
		{"visitor", 3, func(k *Client, _ int, stop <-chan struct{}) { k.Visits(lobby, stop) }},
		{"lobbywatch", 2, func(k *Client, _ int, stop <-chan struct{}) { k.Watches(lobby, stop) }},
		{"lane", 2, func(k *Client, i int, stop <-chan struct{}) {
			k.think = 150 * time.Millisecond
			k.Pipeline(hall, fmt.Sprint("lane", i), stop)
		}},
		{"teller", 2, func(k *Client, _ int, stop <-chan struct{}) { k.Tallies(hall, stop) }},
		{"sharer", 3, func(k *Client, _ int, stop <-chan struct{}) { k.Shares(hall, ttl, stop) }},
		{"notary", 3, func(k *Client, _ int, stop <-chan struct{}) { k.Transacts(hall, stop) }},
	}
	switch {
	case s.Roles != nil:
		return slices.DeleteFunc(all, func(r role) bool { return !slices.Contains(s.Roles, r.name) })
	case !s.Compact:
		return all
	}
	// Always the registers and a watcher, and two more parts, each with the roles that belong together.
	rng := rand.New(rand.NewPCG(s.Seed, 5))
	parts := [][]role{all[2:4], all[4:6], all[6:7], all[7:8], all[8:9], all[9:10]}
	cast := slices.Clone(all[:2])
	for _, i := range rng.Perm(len(parts))[:2] {
		cast = append(cast, parts[i]...)
	}
	for i := range cast {
		if cast[i].name != "sharer" { // it needs a keeper and two others
			cast[i].count = min(cast[i].count, 2)
		}
	}
	cast[1].count = 1
	return cast
}

// Run runs the workload on a cluster until all faults have ended and are repaired. Then it waits until all nodes have
// the same state.
func (s Storm) Run(c *Cluster, h *History) {
	c.t.Helper()
	if s.Replica {
		c.addReplica()
	}
	stop := make(chan struct{})
	think := 100 * time.Millisecond
	if s.Compact {
		think = 150 * time.Millisecond
	}
	if s.Think > 0 {
		think = s.Think
	}
	var clients sync.WaitGroup
	clients.Go(func() { c.checkLinks(stop) })
	whole := false
	defer func() { // after a failure, end all clients too
		if !whole {
			close(stop)
			c.close()
			clients.Wait()
		}
	}()
	roles := s.chooseRoles()
	if s.fills {
		roles = append(roles, fillingRoles...)
	}
	for _, role := range roles {
		for i := range role.count {
			clients.Go(func() {
				k := c.NewClient(h, fmt.Sprint(role.name, i))
				k.think, k.acknowledges = think, sendsFloors(role.name, i)
				role.run(k, i, stop)
			})
		}
	}
	if s.Upgrades {
		clients.Go(func() {
			k := c.NewClient(NewHistory(), "operator") // the checkers know one store; the hashes of replicas cover all
			k.think = think
			k.Upgrades(stop)
		})
	}
	if s.Calm {
		time.Sleep(s.Duration)
	}
	s.checksLive = !c.opts.Folders && !s.fills // the time of storms with crashes is dear, and a full cluster refuses
	s.faults(c, s.schedule())
	c.Mend()
	if s.checksLive && !s.Calm {
		c.checkHealed(liveWithin * c.timeout())
	}
	c.AwaitReady()
	c.Await("the nodes that left to be forgotten", func() bool {
		leader := c.Node(c.Leader())
		if leader == nil {
			return false
		}
		members := leader.OwnStatus()
		return !slices.ContainsFunc(leader.View().Nodes(), func(n fsm.NodeInfo) bool { return !member(members, n.ID) })
	})
	if c.programs.upgraded() {
		c.Await("the new rules to begin", func() bool { return c.Servers()[0].Node().View().Rules() == fsm.NewestRules })
	}
	time.Sleep(s.pace().fault / 3) // some work after the storm
	close(stop)
	clients.Wait()
	whole = true
	c.checkHandovers(s.schedule())
	c.Settle()
	c.compare(h)
}

// addReplica starts a node, and asks until it is a permanent non-voter.
func (c *Cluster) addReplica() {
	name := c.Server(c.Add()).Name
	c.Await(name+" to be a replica", func() bool {
		return c.Node(c.Leader()).AddMember(context.Background(), name, c.Net.Addr(name), true, 0) == nil
	})
	c.AwaitReady()
}

// compare records the states of all nodes at the same index, for checkReplicas.
func (c *Cluster) compare(h *History) {
	c.t.Helper()
	var views map[string]*fsm.View
	c.Await("all nodes to be at one index", func() bool {
		views = map[string]*fsm.View{}
		var index uint64
		for _, s := range c.Servers() {
			node := s.Node()
			if node == nil {
				return false
			}
			view := node.View()
			if index != 0 && view.Index() != index {
				return false
			}
			index, views[s.Name] = view.Index(), view
		}
		return true
	})
	h.mu.Lock()
	defer h.mu.Unlock()
	for name, view := range views {
		if h.Hashes[view.Index()] == nil {
			h.Hashes[view.Index()] = map[string][32]byte{}
		}
		h.Hashes[view.Index()][name] = view.Hash()
	}
	h.Virtual = h.Now()
}

// Settle waits until all nodes have applied everything.
func (c *Cluster) Settle() {
	c.t.Helper()
	c.Await("all nodes to have applied everything", func() bool {
		view, err := c.Servers()[0].Node().Read(context.Background())
		if err != nil {
			return false
		}
		for _, s := range c.Servers() {
			if node := s.Node(); node != nil && node.View().Rev() < view.Rev() {
				return false
			}
		}
		return true
	})
}

func member(st cluster.Status, name string) bool {
	return slices.ContainsFunc(st.Members, func(m cluster.Member) bool { return m.ID == name })
}
