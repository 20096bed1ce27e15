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

// withUpgrade makes a storm begin with nodes that know only the rules of the last release. A node that a fault restarts
// gets the new program, or goes back to the old one. In the middle of the storm all get the new one, and its rules
// begin among the remaining faults.
func withUpgrade(s Storm, opts Options) (Storm, Options) {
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

func (p *programs) upgraded() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.allNew
}

// Upgrades keeps making a request that the last release's rules and the newest ones apply differently: only the newest
// refuse a tied bid. Once the last nodes are being upgraded, it also tries to finish the upgrade.
func (k *Client) Upgrades(stop <-chan struct{}) {
	for i := 0; !stopped(stop); i++ {
		if i%4 == 0 {
			k.bidTwice(fmt.Sprint("annex", i))
		}
		if _, p := k.anyServer(); p != nil && k.c.programs.upgraded() && k.rng.IntN(3) == 0 {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			_ = p.node.FinishUpgrade(ctx) // refused while a member is old
			cancel()
		}
		k.pause()
	}
}

// bidTwice joins a room whose policy demands higher bids, makes the same bid twice, and leaves.
func (k *Client) bidTwice(room string) {
	const auction = `{"roles":{"guest":{"join":true,"read":true,"write":{"key":"bid","step":{"min":1}}}}}`
	k.perform(&fsm.Command{Kind: fsm.CommandPolicy, Policy: &fsm.SetPolicy{Rooms: "annex*", Text: []byte(auction)}})
	k.request++
	amount := fmt.Sprint(1<<40 + k.request) // the checkers identify a write by its text
	bid := single(room, fsm.Operation{Kind: fsm.OpPut, Key: "bid", Value: []byte(amount)})
	_, joined := k.perform(&fsm.Command{
		Kind: fsm.CommandJoin, Room: room, Caller: fsm.Caller{User: k.Name, Token: &fsm.Token{Role: "guest"}},
		Client: k.Name, Request: k.request, Open: bid.Open, Join: &fsm.Join{Key: room, TTL: 60_000},
	})
	if joined == nil || joined.Refusal != nil {
		return
	}
	for _, text := range []string{amount, amount + ".0"} {
		bid = single(room, fsm.Operation{Kind: fsm.OpPut, Key: "bid", Value: []byte(text)})
		bid.Open, bid.Caller = nil, fsm.Caller{Kind: fsm.CallerPeer, Peer: joined.Peer, Gen: joined.Gen, User: k.Name}
		k.request++
		bid.Client, bid.Request = k.Name, k.request
		k.perform(bid)
	}
	k.perform(&fsm.Command{Kind: fsm.CommandLeave, Room: room, Target: joined.Peer, Caller: bid.Caller})
}
