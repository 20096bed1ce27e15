package sim

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"conclave/cluster"
)

// The faults of a firewall that filters by who dials. They spare a majority whose members all connect to each other.
const (
	firewallDrops   = "firewall drops"
	firewallRejects = "firewall rejects"
)

// lossyTimeout exceeds the longest delay of the Lossy network, 320 ms. With less, a bare majority loses its leader so
// often that no bound on its liveness holds.
const lossyTimeout = 400 * time.Millisecond

// FirewallStorm is like CompactStorm, but every other fault is a firewall, and every other seed has five voters.
func FirewallStorm(seed uint64) (Storm, Options) {
	s, opts := CompactStorm(seed)
	s.Schedule, s.Replica = s.schedule(), false
	rng := rand.New(rand.NewPCG(seed, 9))
	opts.Nodes = 3 + 2*int((seed+seed/4)%2) // each kind of network gets both sizes
	if configure := opts.Configure; opts.Net == Lossy {
		opts.Configure = func(cfg *cluster.Config) {
			configure(cfg)
			cfg.Timeout = lossyTimeout
		}
	}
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
	n.blocked[link{from, to}] = true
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
// served. They need not do so at the same time, because a bare majority on a lossy network may lose its leader.
func (t *activeFault) checkMajorityServes() {
	all, bound, began := append([]int{t.victim}, t.others...), liveWithin*t.timeout(), time.Now()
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
	if !isMajority() {
		t.t.Errorf("liveness: only %d nodes have served after %v of %v", serving.Load(), bound, t.Fault)
	}
}

// checkHandovers is the checker for needless elections: without a firewall, no leader may take itself for unreachable.
func (c *Cluster) checkHandovers(faults Schedule) {
	if count := c.handovers.Load(); count > 0 && !slices.ContainsFunc(faults, Fault.isFirewall) {
		c.t.Errorf("false alarm: %d leaders have handed over as unreachable, although there was no firewall", count)
	}
}

// handoverCounter is a slog.Handler that counts the leaders that hand over because a majority cannot connect to them.
// It depends on the wording of a message, so the tests in which a handover is due check the count too.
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
