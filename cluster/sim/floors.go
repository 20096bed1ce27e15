package sim

import (
	"slices"
	"sync"

	"conclave/fsm"
)

// fillingRoles are the further roles of a storm in a full cluster.
var fillingRoles = []role{
	{"limiter", 1, func(k *Client, _ int, stop <-chan struct{}) { k.movesLimit(stop) }},
	{"burster", 3, func(k *Client, _ int, stop <-chan struct{}) { k.bursts(stop) }},
}

// sendsFloors reports whether the i-th client of a role acknowledges its responses. The other roles refer to their
// earlier requests.
func sendsFloors(role string, i int) bool {
	return i%2 == 0 && slices.Contains([]string{"register", "teller", "notary", "burster"}, role)
}

// movesLimit keeps setting the cluster's limit of bytes to what it holds, and sometimes higher.
func (k *Client) movesLimit(stop <-chan struct{}) {
	for k.pause(); !stopped(stop); k.pause() {
		_, p := k.anyServer()
		held, _ := p.node.View().Totals()
		if k.rng.IntN(3) == 0 {
			held.Bytes += 100_000
		}
		k.perform(&fsm.Command{Kind: fsm.CommandLimits, Limits: &fsm.Totals{Bytes: held.Bytes}})
	}
}

// burst is a list of additions with one floor, like a request `writes`.
type burst struct {
	commands  []*fsm.Command
	revs      []uint64 // at which each was applied, as far as the client knows
	floorless bool     // some copy has entered the log without a floor
}

// bursts sends each burst twice, as if it had lost the responses, and then a late copy of the burst before. It checks
// that nothing is applied twice, and that a client with floors gets every response that it has not acknowledged.
func (k *Client) bursts(stop <-chan struct{}) {
	previous := &burst{}
	for ; !stopped(stop); k.pause() {
		b := k.newBurst([]int{2, 20, 128}[k.rng.IntN(3)])
		for range 2 {
			if n := k.sendBurst(b); n > 0 && !b.floorless {
				k.c.t.Errorf("%s: %d unacknowledged responses up to request %d were forgotten", k.Name, n, k.request)
			}
			k.pause()
		}
		k.sendBurst(previous)
		previous = b
	}
}

func (k *Client) newBurst(n int) *burst {
	b, floor := &burst{revs: make([]uint64, n)}, k.request+1
	for range n {
		k.request++
		// The checkers want each value to be written once, and no other role writes negative numbers.
		cmd := single("counters", fsm.Operation{Kind: fsm.OpAdd, Key: "countdown", Value: []byte("-1")})
		cmd.Caller, cmd.Client, cmd.Request = k.caller, k.Name, k.request
		if k.acknowledges {
			cmd.Floor = floor
		}
		b.commands = append(b.commands, cmd)
	}
	return b
}

// sendBurst sends a copy of a burst through any node, and returns how many of its responses were forgotten.
func (k *Client) sendBurst(b *burst) (forgotten int) {
	_, p := k.anyServer()
	lane, results := p.node.NewLane(), make([]*fsm.Result, len(b.commands))
	var answered sync.WaitGroup
	for i, cmd := range b.commands {
		cmd = servedBy(p.node, cmd)
		b.floorless = b.floorless || cmd.Floor == 0
		answered.Add(1)
		lane.Submit(cmd, func(r *fsm.Result, _ error) {
			results[i] = r
			answered.Done()
		})
	}
	answered.Wait()
	for i, r := range results {
		switch {
		case r == nil || p.dead():
		case r.Refusal != nil:
			if r.Refusal.Code == fsm.CodeUnknownOutcome {
				forgotten++
			}
		case b.revs[i] != 0 && b.revs[i] != r.Rev:
			k.c.t.Errorf("%s: request %d was applied at revs %d and %d", k.Name, b.commands[i].Request, b.revs[i], r.Rev)
		default:
			b.revs[i] = r.Rev
		}
	}
	return forgotten
}
