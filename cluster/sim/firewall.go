package sim

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// The faults of a firewall that filters by who dials. They spare a majority whose members all connect to each other.
const (
	firewallDrops   = "firewall drops"
	firewallRejects = "firewall rejects"
)

// FirewallStorm is like CompactStorm, but every other fault is a firewall, and every other seed has five voters.
func FirewallStorm(seed uint64) (Storm, Options) {
	s, opts := CompactStorm(seed)
	s.Schedule, s.Replica = s.schedule(), false
	rng := rand.New(rand.NewPCG(seed, 9))
	opts.Nodes = 3 + 2*int((seed+seed/4)%2) // each kind of network gets both sizes
	for i := rng.IntN(2); i < len(s.Schedule); i += 2 {
		if f := &s.Schedule[i]; f.Lasts > 0 { // not the upgrade
			f.Kind = []string{firewallDrops, firewallDrops, firewallRejects}[rng.IntN(3)]
		}
	}
	return s, opts
}

// Drop discards the packets of the connections that one host opens to another, old and new, until Heal. Unlike Cut, it
// spares the connections that the other host opens. Unlike Sever, it tells neither side.
func (n *Network) Drop(from, to string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if l := (link{from, to}); n.dropped[l] == nil {
		n.dropped[l] = make(chan struct{})
	}
}

// admits waits until a packet can travel on a connection that one host has opened to another. It returns false if stop
// closes first.
func (n *Network) admits(from, to *host, stop <-chan struct{}) bool {
	n.mu.Lock()
	healed := n.dropped[link{from.name, to.name}]
	n.mu.Unlock()
	return healed == nil || n.awaitHealing(healed, stop)
}

// firewall blocks links between the victim's minority and all other nodes. In half of the faults, nobody can dial that
// minority. Otherwise each link is blocked by chance.
func (t *activeFault) firewall(block func(from, to string)) {
	all := t.names(append([]int{t.victim}, t.others...))
	minority, inbound := all[:(len(all)-1)/2], t.rng.IntN(2) == 0
	for _, from := range all {
		for _, to := range all {
			blocked := slices.Contains(minority, to)
			if !inbound {
				blocked = (blocked || slices.Contains(minority, from)) && t.rng.IntN(2) == 0
			}
			if blocked && from != to {
				block(from, to)
			}
		}
	}
}

func (f Fault) isFirewall() bool { return f.Kind == firewallDrops || f.Kind == firewallRejects }

// checkMajorityServes is the checker for liveness behind a firewall. It keeps the fault in place until most nodes have
// served. On a lossy network, a bare majority loses its leader so often that no bound holds for every run. There it
// gets a second chance, behind the same firewall but with fewer lost packets.
func (t *activeFault) checkMajorityServes() {
	bound := liveWithin * t.timeout()
	served := t.majorityServesWithin(bound)
	if !served && t.opts.Net == Lossy {
		t.Net.SetConditions(Rough)
		served = t.majorityServesWithin(bound)
	}
	if !served {
		t.t.Errorf("liveness: most nodes have not served after %v of %v", bound, t.Fault)
	}
}

// majorityServesWithin waits until most nodes have served, not necessarily at the same time.
func (t *activeFault) majorityServesWithin(bound time.Duration) bool {
	all, began := append([]int{t.victim}, t.others...), time.Now()
	var (
		asking  sync.WaitGroup
		serving atomic.Int64
	)
	isMajority := func() bool { return int(serving.Load()) > len(all)/2 }
	for _, i := range all {
		asking.Go(func() {
			for ; !isMajority() && time.Since(began) < bound; time.Sleep(t.timeout() / 4) {
				if t.notServed(i) == "" {
					serving.Add(1)
					return
				}
			}
		})
	}
	asking.Wait()
	return isMajority()
}

// checkHandovers is the checker for needless elections: without a firewall, no leader may take itself for unreachable.
func (c *Cluster) checkHandovers(faults Schedule) {
	if count := c.handovers.Load(); count > 0 && !slices.ContainsFunc(faults, Fault.isFirewall) {
		c.t.Errorf("false alarm: %d leaders have handed over as unreachable, although there was no firewall", count)
	}
}

// handoverCounter is a slog.Handler that counts the leaders that hand over because a majority cannot connect to them.
type handoverCounter struct {
	slog.Handler
	count *atomic.Int64
}

// countHandovers returns a logger that also counts. to may be nil.
func countHandovers(to *slog.Logger, count *atomic.Int64) *slog.Logger {
	if to == nil {
		to = slog.New(slog.DiscardHandler)
	}
	return slog.New(handoverCounter{to.Handler(), count})
}

// Enabled implements slog.Handler.
func (h handoverCounter) Enabled(ctx context.Context, level slog.Level) bool {
	return level == slog.LevelWarn || h.Handler.Enabled(ctx, level)
}

// Handle implements slog.Handler.
func (h handoverCounter) Handle(ctx context.Context, r slog.Record) error {
	if r.Message == "most voters cannot connect to this node: another node is to lead" {
		h.count.Add(1)
	}
	return h.Handler.Handle(ctx, r)
}
