package sim

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"conclave/cluster"
	"conclave/fsm"
)

func TestUpgrade(t *testing.T) {
	const old, wayBack = fsm.NewestRules - 1, 20 * time.Second
	for _, by := range []string{"an operator", "time"} {
		t.Run("finished by "+by, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				program, stopped := old, &stops{why: map[string]string{}}
				opts := ordinary(7)
				opts.Fatal = stopped.fatal
				opts.Configure = func(cfg *cluster.Config) { cfg.Rules, cfg.WayBack = program, wayBack }
				c := Start(t, opts)
				restart := func(i, rules int) {
					program = rules
					c.Kill(i)
					c.Restart(i)
					c.AwaitReady()
				}
				waitsFor := func(names ...string) {
					t.Helper()
					c.Await("the status to name the old members", func() bool {
						u := c.Node(0).OwnStatus().Upgrade
						return u != nil && slices.Equal(u.Waiting, names) && u.Begins.IsZero() == (len(names) > 0)
					})
				}
				c.Add()
				c.Await("a replica to join", func() bool {
					return c.Node(0).AddMember(t.Context(), "n4", c.Net.Addr("n4"), true, 0) == nil
				})
				for i := range 3 {
					restart(i, fsm.NewestRules)
				}
				c.Kill(3)
				time.Sleep(2 * wayBack)
				waitsFor("n4")
				if err := c.Node(0).FinishUpgrade(t.Context()); err == nil || !strings.Contains(err.Error(), "n4 last ran") {
					t.Fatalf("finished beside a dead replica of the old version: %v", err)
				}
				restart(3, fsm.NewestRules)
				waitsFor()
				restart(1, old)
				time.Sleep(2 * wayBack)
				waitsFor("n2")
				restart(1, fsm.NewestRules)
				time.Sleep(wayBack / 2)
				waitsFor()

				if by == "time" {
					time.Sleep(wayBack)
				} else if err := c.Node(3).FinishUpgrade(t.Context()); err != nil {
					t.Fatal(err)
				}
				view := c.Node(3).View()
				if view.Rules() != fsm.NewestRules || c.Node(3).OwnStatus().Upgrade != nil {
					t.Fatalf("the rules are %d", view.Rules())
				}
				c.Await("the old entries to be dropped", func() bool {
					first, _ := c.Server(3).Disk.Open().FirstIndex()
					return first != 1
				})

				program = old
				c.Add()
				c.Await("an old program that joins to stop, and to say why", func() bool {
					_ = c.Node(0).AddMember(t.Context(), "n5", c.Net.Addr("n5"), false, 0)
					return strings.Contains(stopped.of("n5"), "start a newer version")
				})
			})
		})
	}
}

// Under rules that are too old, the cluster takes no writes. It leaves them without an operator, and goes no further
// than the last release can follow.
func TestUpgrade_OldRulesTakeNoWrites(t *testing.T) {
	const tooOld = fsm.OldestWritableRules - 1
	for name, mend := range map[string]func(t *testing.T, c *Cluster){
		"the member is upgraded": func(_ *testing.T, c *Cluster) { c.Restart(2) },
		"the member is removed": func(t *testing.T, c *Cluster) {
			if err := c.Node(0).RemoveMember(t.Context(), "n3", false, 0); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			program, opts := tooOld, ordinary(8)
			opts.Configure = func(cfg *cluster.Config) { cfg.Rules = program }
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, opts)
				program = fsm.NewestRules
				for i := range 3 {
					c.Kill(i)
				}
				c.Restart(0)
				c.Restart(1)
				time.Sleep(15 * time.Second)
				write := func(i int) error {
					_, err := c.Node(i).Do(t.Context(), single(hall, fsm.Operation{Kind: fsm.OpPut, Key: "k", Value: []byte("1")}))
					return err
				}
				for i := range 2 {
					refusal, ok := errors.AsType[*cluster.UnavailableError](write(i))
					if !ok || !strings.Contains(refusal.Reason, "because n3 last ran") {
						t.Fatalf("a write got %v, want that n3 is named", refusal)
					}
					if u := c.Node(i).OwnStatus().Upgrade; !u.BlocksWrites || len(c.Node(i).WhyNotReady()) != 1 {
						t.Errorf("the upgrade is %+v, and the node is not ready for %q", u, c.Node(i).WhyNotReady())
					}
				}
				if v, err := c.Node(0).Read(t.Context()); err != nil || v.Rules() != tooOld || v.Session(hall) != nil {
					t.Fatalf("a read got %v, or something has changed", err)
				}
				mend(t, c)
				c.Await("a write", func() bool { return write(0) == nil })
				time.Sleep(15 * time.Second)
				if got := c.Node(1).View().Rules(); got != fsm.OldestWritableRules {
					t.Errorf("the rules are %d", got)
				}
			})
		})
	}
}
