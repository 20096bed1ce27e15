package sim

import (
	"context"
	"strings"
	"testing"
	"time"

	"conclave/cluster"
	"conclave/internal/tier"
)

// A name belongs to its node: what a second machine, started by mistake with the id
// of a member, may do to it.

// namesake is a cluster with timeouts of a second whose fourth machine calls itself
// n2 as well.
func namesake(seed uint64) Options {
	opts := ordinary(seed)
	opts.Configure = func(cfg *cluster.Config) {
		if cfg.ID == "n4" {
			cfg.ID, cfg.Join = "n2", []string{"n1:7500", "n2:7500", "n3:7500"}
		}
	}
	return opts
}

// ended waits for a node to leave by itself, and returns why.
func (c *Cluster) ended(i int) string {
	c.t.Helper()
	node := c.Node(i)
	c.Await(c.Server(i).Name+" to end", func() bool {
		select {
		case <-node.Removed():
			return true
		default:
			return false
		}
	})
	if err := node.Excluded(); err != nil {
		return err.Error()
	}
	return ""
}

// at is where the members of a name are, by the word of a leader.
func (c *Cluster) at(name string) (addrs []string) {
	for _, m := range c.Node(c.Leader()).Status(context.Background()).Members {
		if m.ID == name {
			addrs = append(addrs, m.PeerAddr)
		}
	}
	return addrs
}

func (c *Cluster) wantAt(name, addr string) {
	c.t.Helper()
	if got := c.at(name); len(got) != 1 || got[0] != addr {
		c.t.Errorf("%s is at %v, want %s", name, got, addr)
	}
}

// TestRegression_SecondMachineWithAnId: while n2 restarts, another machine with its id
// asks to join, and used to get its place. Now it waits, and ends when n2 is back.
func TestRegression_SecondMachineWithAnId(t *testing.T) {
	inBubble(t, namesake(501), func(t *testing.T, c *Cluster, h *History) {
		c.Kill(1)
		second := c.Add()
		time.Sleep(30 * time.Second)
		c.wantAt("n2", "n2:7500")
		c.Restart(1)
		c.AwaitVoter(1)
		if why := c.ended(second); !strings.Contains(why, "responds at n2:7500") {
			t.Errorf("the second n2 ended with %q", why)
		}
		c.wantAt("n2", "n2:7500")
		c.Retire(second)
	})
}

// TestNames_AMemberThatAnswersKeepsItsName: the newcomer ends at once.
func TestNames_AMemberThatAnswersKeepsItsName(t *testing.T) {
	inBubble(t, namesake(502), func(t *testing.T, c *Cluster, h *History) {
		start := time.Now()
		second := c.Add()
		c.ended(second)
		if took := time.Since(start); took > 10*time.Second {
			t.Errorf("it took %v", took)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if err := c.Node(0).ReplaceMember(ctx, "n2", "n4:7500", false, 0); err == nil || !strings.Contains(err.Error(), "responds at n2:7500") {
			t.Errorf("a member that answers was replaced by an operator: %v", err)
		}
		c.wantAt("n2", "n2:7500")
		c.Retire(second)
	})
}

// TestNames_ASilentMemberIsReplaced after 120 timeouts, counted anew by each leader;
// when it comes back, asleep or restarted, it ends and says why.
func TestNames_ASilentMemberIsReplaced(t *testing.T) {
	tier.Long(t)
	for name, back := range map[string]struct{ away, back func(*Cluster) }{
		"it restarts":    {func(c *Cluster) { c.Kill(1) }, func(c *Cluster) { c.Restart(1) }},
		"it wakes up":    {func(c *Cluster) { c.Pause(1) }, func(c *Cluster) { c.Resume(1) }},
		"it was cut off": {func(c *Cluster) { c.Isolate(1) }, func(c *Cluster) { c.Net.Heal() }},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, namesake(503), func(t *testing.T, c *Cluster, h *History) {
				if c.Leader() == 1 {
					c.Node(1).Transfer(t.Context(), "n1")
					c.Await("another leader", func() bool { return c.Leader() != 1 })
				}
				back.away(c)
				second := c.Add()
				time.Sleep(100 * time.Second)
				c.wantAt("n2", "n2:7500")
				c.Node(c.Leader()).Transfer(t.Context(), "")
				time.Sleep(100 * time.Second)
				c.wantAt("n2", "n2:7500") // the new leader has not known it silent for long enough
				time.Sleep(30 * time.Second)
				c.wantAt("n2", "n4:7500")
				back.back(c)
				if why := c.ended(1); !strings.Contains(why, "at n4:7500 now") {
					t.Errorf("the first n2 ended with %q", why)
				}
				c.Retire(1)
				c.Await("the second n2 to serve", func() bool { return len(c.Node(second).WhyNotReady()) == 0 })
			})
		})
	}
}

// TestNames_AnOperatorReplacesASilentMember at once, by its name alone.
func TestNames_AnOperatorReplacesASilentMember(t *testing.T) {
	inBubble(t, namesake(504), func(t *testing.T, c *Cluster, h *History) {
		c.Kill(1)
		second := c.Add()
		time.Sleep(10 * time.Second)
		c.wantAt("n2", "n2:7500")
		if err := c.Node(0).AddMember(t.Context(), "n2", "n4:7500", false, 0); err == nil || !strings.Contains(err.Error(), "--replace n2 n4:7500") {
			t.Errorf("without the word: %v", err)
		}
		if err := c.Node(2).ReplaceMember(t.Context(), "n2", "", false, 0); err != nil {
			t.Fatal(err)
		}
		c.wantAt("n2", "n4:7500")
		c.Await("the second n2 to serve", func() bool { return len(c.Node(second).WhyNotReady()) == 0 })
		c.Retire(1)
	})
}

// TestNames_TheFirstIsPutBack by an operator, with its old folder, as docs/operations.md
// tells.
func TestNames_TheFirstIsPutBack(t *testing.T) {
	inBubble(t, namesake(509), func(t *testing.T, c *Cluster, h *History) {
		k := c.NewClient(h, "ada").On(0)
		k.put("before")
		c.Kill(1)
		second := c.Add()
		time.Sleep(10 * time.Second)
		if err := c.Node(0).ReplaceMember(t.Context(), "n2", "", false, 0); err != nil {
			t.Fatal(err)
		}
		c.Await("the second n2 to serve", func() bool { return len(c.Node(second).WhyNotReady()) == 0 })
		k.put("meanwhile")
		c.Retire(second)
		time.Sleep(10 * time.Second)
		if err := c.Node(0).RemoveMember(t.Context(), "n2", false, 0); err != nil {
			t.Fatal(err)
		}
		c.Restart(1)
		time.Sleep(10 * time.Second)
		if got := c.at("n2"); len(got) != 0 {
			t.Errorf("a removed node came back by itself: %v", got)
		}
		if err := c.Node(0).AddMember(t.Context(), "n2", "n2:7500", false, 0); err != nil {
			t.Fatal(err)
		}
		c.AwaitVoter(1)
		k.On(1).put("after")
	})
}

// TestNames_AnEmptiedNodeIsBackAtOnce: nobody else can answer at its address.
func TestNames_AnEmptiedNodeIsBackAtOnce(t *testing.T) {
	inBubble(t, ordinary(505), func(t *testing.T, c *Cluster, h *History) {
		c.Kill(1)
		c.Wipe(1)
		start := time.Now()
		c.Restart(1)
		c.AwaitVoter(1)
		if took := time.Since(start); took > 20*time.Second {
			t.Errorf("it took %v", took)
		}
	})
}

// TestNames_AnAddressIsNotAName: an address of a member may go to another machine,
// which tells nothing while the member answers elsewhere.
func TestNames_AnAddressIsNotAName(t *testing.T) {
	t.Run("a second machine has the member's former address", func(t *testing.T) {
		inBubble(t, namesake(506), func(t *testing.T, c *Cluster, h *History) {
			second := c.Add()
			c.Kill(second)
			c.Kill(1)
			c.Net.Swap("n2", "n4")
			c.Restart(1)
			c.AwaitVoter(1)
			c.Restart(second)
			if why := c.ended(second); !strings.Contains(why, "responds at n4:7500") {
				t.Errorf("the second n2 ended with %q", why)
			}
			c.Await("the leader to rule out a clone at the old address", func() bool { return c.at("n2")[0] != "n2:7500" })
			c.wantAt("n2", "n4:7500")
			c.Retire(second)
		})
	})
	t.Run("an emptied node and another member have swapped theirs", func(t *testing.T) {
		inBubble(t, ordinary(507), func(t *testing.T, c *Cluster, h *History) {
			c.Kill(1)
			c.Kill(2)
			c.Wipe(1)
			c.Net.Swap("n2", "n3")
			c.Restart(1)
			c.Restart(2)
			c.AwaitVoter(2)
			time.Sleep(130 * time.Second) // nothing tells it from another machine
			c.AwaitVoter(1)
			c.wantAt("n2", "n3:7500")
			c.wantAt("n3", "n2:7500")
		})
	})
	t.Run("a copied configuration", func(t *testing.T) {
		opts := namesake(508)
		configure, copied := opts.Configure, false
		opts.Configure = func(cfg *cluster.Config) {
			if configure(cfg); cfg.PeerAddr == "n4:7500" {
				cfg.PeerAddr, copied = "n2:7500", true
			}
		}
		inBubble(t, opts, func(t *testing.T, c *Cluster, h *History) {
			second := c.Add()
			if why := c.ended(second); !copied || !strings.Contains(why, "another --peer-advertise") {
				t.Errorf("the second n2 ended with %q", why)
			}
			c.wantAt("n2", "n2:7500")
			c.Retire(second)
		})
	})
}
