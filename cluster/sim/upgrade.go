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

// WithUpgrade makes a storm begin with nodes that know only the rules of the last release. A node that a fault restarts
// gets the new program, or goes back to the old one. In the middle of the storm all get the new one, and its rules
// begin among the remaining faults.
func WithUpgrade(s Storm, opts Options) (Storm, Options) {
	s.Upgrades = true
	s.Schedule = s.schedule()
	s.Schedule = slices.Insert(s.Schedule, len(s.Schedule)/2, Fault{Kind: "all upgraded in turn"})
	for i := range s.Schedule {
		s.Schedule[i].N = i
	}
	opts.Old = true
	return s, opts
}

// programs chooses the program that a node of a cluster with Options.Old starts with.
type programs struct {
	mu     sync.Mutex
	rng    *rand.Rand
	allNew bool
}

// configure gives a node its program.
func (p *programs) configure(cfg *cluster.Config, first bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.allNew && (first || p.rng.IntN(3) == 0) {
		cfg.Rules = fsm.NewestRules - 1
	}
}

// upgradeInTurn restarts all nodes with the new program.
func (t *activeFault) upgradeInTurn() {
	t.programs.mu.Lock()
	t.programs.allNew = true
	t.programs.mu.Unlock()
	t.stopInTurn()
}

// AllUpgraded reports whether nodes start only with the new program from now on.
func (c *Cluster) AllUpgraded() bool { return c.programs.upgraded() }

func (p *programs) upgraded() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.allNew
}

// Upgrades keeps making a request that the last release's rules and the newest ones apply differently: under the newest,
// a key of a sequence has a record. Once the last nodes are being upgraded, it also tries to finish the upgrade.
func (k *Client) Upgrades(stop <-chan struct{}) {
	for i := 0; !stopped(stop); i++ {
		if i%4 == 0 {
			k.writeInSequence(fmt.Sprint("annex", i), i+1)
		}
		if _, p := k.anyServer(); p != nil && k.c.programs.upgraded() && k.rng.IntN(3) == 0 {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			_ = p.node.FinishUpgrade(ctx) // refused while a member is old
			cancel()
		}
		k.pause()
	}
}

// writeInSequence opens a room with a key of the client's sequence. Then it ends that room.
func (k *Client) writeInSequence(room string, number int) {
	cmd := single(room, fsm.Operation{Kind: fsm.OpPut, Key: "k", Value: fmt.Appendf(nil, "%q", room)})
	cmd.Idem = fmt.Sprintf("~the-sequence-of-an-upgrade~%d", number)
	k.perform(cmd)
	k.perform(&fsm.Command{Kind: fsm.CommandEnd, Room: room})
}
