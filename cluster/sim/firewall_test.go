package sim

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster"
	"conclave/internal/tier"
)

// rules are the blocked links of a firewall between the leader L and its followers A and B. "AL" blocks the connections
// that A opens to L.
type rules []string

// allRules returns every firewall between three nodes, but not those in which A and B merely swap places.
func allRules() (all []rules) {
	links := rules{"AL", "LA", "AB", "BL", "LB", "BA"} // the second half mirrors the first
	for set := 1; set < 1<<len(links); set++ {
		if mirrored := set>>3 | set&7<<3; mirrored < set {
			continue
		}
		var blocked rules
		for i, l := range links {
			if set&(1<<i) != 0 {
				blocked = append(blocked, l)
			}
		}
		all = append(all, blocked)
	}
	return all
}

// goodPairs returns the pairs of nodes that can connect to each other both ways.
func (r rules) goodPairs() []string {
	return slices.DeleteFunc([]string{"LA", "LB", "AB"}, func(pair string) bool {
		return slices.Contains(r, pair) || slices.Contains(r, pair[1:]+pair[:1])
	})
}

// serving returns the letters of the nodes that are ready, and serve writes, reads and renewals without delay. nodes
// has the numbers of L, A, B and so on.
func (c *Cluster) serving(nodes []int) string {
	letters := make([]string, len(nodes))
	var asking sync.WaitGroup
	for i, node := range nodes {
		asking.Go(func() {
			began := time.Now()
			if len(c.Node(node).WhyNotReady()) == 0 && c.notServed(node) == "" && time.Since(began) < time.Second/2 {
				letters[i] = "LABCD"[i : i+1]
			}
		})
	}
	asking.Wait()
	return strings.Join(letters, "")
}

// behindFirewall blocks links, and checks who serves from 10 s on. wanted judges the result of Cluster.serving, and
// handsOver says whether the leader must hand over. There must be no election after that, and all nodes must serve 5 s
// after the fault has ended.
func behindFirewall(
	t *testing.T, opts Options, block func(*Network, string, string), r rules, handsOver bool, wanted func(string) bool,
) {
	t.Helper()
	// Without new entries, no node's log is longer than another's, so it is certain who can win an election.
	opts.Configure = func(cfg *cluster.Config) { cfg.CompareInterval = -1 }
	inBubble(t, opts, func(t *testing.T, c *Cluster, _ *History) {
		nodes := append([]int{c.settled()}, c.Followers()...)
		name := func(letter byte) string { return c.Server(nodes[strings.IndexByte("LABCD", letter)]).Name }
		latestTerm := func() (term uint64) {
			for _, node := range nodes {
				term = max(term, c.term(node))
			}
			return term
		}
		for _, l := range r {
			block(c.Net, name(l[0]), name(l[1]))
		}
		time.Sleep(9500 * time.Millisecond)
		term := latestTerm()
		first := c.serving(nodes)
		time.Sleep(10 * time.Second)
		if later := c.serving(nodes); !wanted(first) || later != first {
			t.Fatalf("the nodes that serve are %q after 10 s, and %q after 20 s", first, later)
		}
		if now := latestTerm(); now != term {
			t.Errorf("the term has gone from %d to %d while the firewall stayed the same", term, now)
		}
		if got := c.handovers.Load(); got > 1 || (got == 1) != handsOver {
			t.Errorf("%d leaders have handed over; a handover is due: %v", got, handsOver)
		}
		c.Net.Heal()
		time.Sleep(4500 * time.Millisecond)
		if got := c.serving(nodes); len(got) < len(nodes) {
			t.Errorf("5 s after the fault, the nodes that serve are %q", got)
		}
	})
}

func TestG16_EveryFirewallThatDrops_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	everyFirewall(t, (*Network).Drop)
}

func TestG16_EveryFirewallThatRejects_NoRace(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.NoRace(t)
	everyFirewall(t, (*Network).Sever)
}

func everyFirewall(t *testing.T, block func(*Network, string, string)) {
	all := allRules()
	withPair := slices.DeleteFunc(slices.Clone(all), func(r rules) bool { return len(r.goodPairs()) == 0 })
	if len(all) != 35 || len(withPair) != 20 {
		t.Fatalf("got %d firewalls, %d of them with a good pair, want 35 and 20", len(all), len(withPair))
	}
	for i, r := range all {
		t.Run(strings.Join(r, " "), func(t *testing.T) {
			keepsOffice := !slices.Contains(r, "LA") || !slices.Contains(r, "LB")
			handsOver := keepsOffice && slices.Equal(r.goodPairs(), []string{"AB"})
			behindFirewall(t, ordinary(uint64(1290+i)), block, r, handsOver, func(serving string) bool {
				if pairs := r.goodPairs(); len(pairs) > 0 {
					return slices.ContainsFunc(pairs, func(pair string) bool { return strings.Trim(pair, serving) == "" })
				}
				return len(serving) == 1 || len(r) == 6 // a leader needs only the connections that it opens
			})
		})
	}
}

func TestG16_FirewallsBetweenFiveVoters_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	drop, reject := (*Network).Drop, (*Network).Sever
	for name, test := range map[string]struct {
		block   func(*Network, string, string)
		blocked rules
		want    string
	}{
		"nobody can dial the leader":        {drop, rules{"AL", "BL", "CL", "DL"}, "ABCD"},
		"the leader rejects everybody":      {reject, rules{"AL", "BL", "CL", "DL"}, "ABCD"},
		"one voter can dial the leader":     {drop, rules{"BL", "CL", "DL"}, "LABCD"},
		"a majority can dial the leader":    {drop, rules{"CL", "DL"}, "LAB"},
		"the leader dials only two voters":  {drop, rules{"AL", "BL", "LC", "LD"}, "ABCD"},
		"only one voter connects with most": {reject, rules{"AL", "BL", "CL", "DL", "AB", "AC", "BC"}, "ABCD"},
		"no voter would do better":          {drop, rules{"AL", "BL", "CL", "DL", "AC", "AD", "BC", "BD"}, "L"},
	} {
		t.Run(name, func(t *testing.T) {
			opts := ordinary(1330)
			opts.Nodes = 5
			handsOver := strings.HasSuffix(test.want, "ABCD") // otherwise the leader's side serves
			behindFirewall(t, opts, test.block, test.blocked, handsOver, func(got string) bool { return got == test.want })
		})
	}
}

// TestSim_Firewalls_NoRace takes the same variables as TestSim.
func TestSim_Firewalls_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	manyStorms(t, FirewallStorm, ordinarySeeds/2)
}

// filtered is the network of a node whose requests pass through a function. A request for which it returns an error is
// not served.
type filtered struct {
	cluster.Network
	filter func(cluster.Method) error
}

type filteredChannel struct {
	cluster.Channel
	filter func(cluster.Method) error
}

func (f filtered) Open(
	self cluster.Identity, resolve func(raft.ServerID) (string, bool),
) (raft.Transport, cluster.Channel, error) {
	transport, channel, err := f.Network.Open(self, resolve)
	return transport, filteredChannel{channel, f.filter}, err
}

func (f filteredChannel) Handle(serve func(cluster.Identity, cluster.Method, []byte, func([]byte, error))) {
	f.Channel.Handle(func(from cluster.Identity, m cluster.Method, req []byte, reply func([]byte, error)) {
		if err := f.filter(m); err != nil {
			reply(nil, err)
			return
		}
		serve(from, m, req, reply)
	})
}

// The numbers of these requests never change.
const heartbeat, connections, dialBack cluster.Method = 9, 26, 27

// blockLeader drops the connections that the followers open to the leader.
func (c *Cluster) blockLeader(leader int, followers []int) {
	for _, f := range followers {
		c.Net.Drop(c.Server(f).Name, c.Server(leader).Name)
	}
}

// One survey may fall into a pause of the leader, and several into an overload.
func TestG16_AHandoverTakesSeveralSurveys(t *testing.T) {
	for name, test := range map[string]struct {
		busy bool
		want int64
	}{"a calm leader": {false, 2}, "a busy leader": {true, 6}} {
		t.Run(name, func(t *testing.T) {
			var asked atomic.Int64
			opts := ordinary(1332)
			opts.Configure = func(cfg *cluster.Config) {
				cfg.Network = filtered{cfg.Network, func(m cluster.Method) error {
					if m == connections {
						asked.Add(1)
					}
					return nil
				}}
			}
			inBubble(t, opts, func(t *testing.T, c *Cluster, _ *History) {
				leader, followers := c.settled(), c.Followers()
				c.blockLeader(leader, followers)
				c.Await("the handover", func() bool {
					if test.busy {
						c.Node(leader).WriteGate().NoteStarved(time.Now())
					}
					return c.handovers.Load() > 0
				})
				if got := asked.Load() / int64(len(followers)); got != test.want {
					t.Errorf("the leader has handed over after %d surveys, want %d", got, test.want)
				}
			})
		})
	}
}

// Otherwise leadership could circle between a node with a flaky firewall and one with a slow disk.
func TestG16_AnUnreachableLeaderGetsItsOfficeBackSlowly(t *testing.T) {
	inBubble(t, ordinary(1333), func(t *testing.T, c *Cluster, _ *History) {
		old := c.settled()
		c.blockLeader(old, c.Followers())
		c.Await("another leader", func() bool { return c.Leader() != old })
		c.Net.Heal()
		c.AwaitReady()
		sick := c.settled()
		c.Node(3 - old - sick).WillStop() // only the old leader is left to succeed
		c.Server(sick).Disk.Throttle(400 * time.Millisecond)
		began := time.Now()
		c.Await("the old leader to lead again", func() bool {
			c.writesLarge(sick)
			return c.Leader() == old
		})
		if took := time.Since(began); took < 8*time.Second {
			t.Errorf("it leads again after %v, want at least 8 s", took)
		}
		c.Server(sick).Disk.Throttle(0)
		c.Stop(3 - old - sick)
	})
}

func TestG16_NoNeedlessHandover_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	block := (*Cluster).blockLeader
	for name, test := range map[string]struct {
		refused []cluster.Method
		fault   func(c *Cluster, leader int, followers []int)
	}{
		"only the reports are late":      {[]cluster.Method{heartbeat}, func(*Cluster, int, []int) {}},
		"the followers tell nothing":     {[]cluster.Method{connections, dialBack}, block},
		"no voter is known to dial back": {[]cluster.Method{dialBack}, block},
		"a follower is stopping": {nil, func(c *Cluster, leader int, followers []int) {
			block(c, leader, followers)
			c.Node(followers[0]).WillStop()
		}},
		"a follower is paused": {nil, func(c *Cluster, leader int, followers []int) {
			block(c, leader, followers)
			c.Pause(followers[0])
		}},
		"a follower's disk hangs": {nil, func(c *Cluster, leader int, followers []int) {
			block(c, leader, followers)
			c.Server(followers[0]).Disk.Hang()
			c.writesLarge(leader)
		}},
		"the firewall ends during the first survey": {nil, func(c *Cluster, leader int, followers []int) {
			block(c, leader, followers)
			time.Sleep(4 * time.Second)
			c.Net.Heal()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			var begun atomic.Bool
			opts := ordinary(1331)
			opts.Configure = func(cfg *cluster.Config) {
				cfg.Network = filtered{cfg.Network, func(m cluster.Method) error {
					if begun.Load() && slices.Contains(test.refused, m) {
						return fmt.Errorf("this node does not know method %d", m)
					}
					return nil
				}}
			}
			inBubble(t, opts, func(t *testing.T, c *Cluster, _ *History) {
				leader, followers := c.settled(), c.Followers()
				term := c.term(leader)
				begun.Store(true)
				test.fault(c, leader, followers)
				time.Sleep(20 * time.Second)
				if c.term(leader) != term || c.handovers.Load() > 0 {
					t.Fatal("the leader has handed over")
				}
				if wrong := c.notServed(leader); wrong != "" {
					t.Errorf("on the leader, %s", wrong)
				}
				begun.Store(false)
			})
		})
	}
}
