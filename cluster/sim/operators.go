package sim

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster"
)

// Two operators change one member at the same time. They repeat their calls, lose responses, and have two machines
// that both claim the member's name. They work in rounds, after each of which the committed members are read.

const (
	operated  = "two operators" // the kind of fault
	contested = "spare"         // the name of the member

	operatorRounds = 10
)

// OperatorStorm is like CompactStorm, but two operators change the members between its first faults.
func OperatorStorm(seed uint64) (Storm, Options) {
	s := Storm{
		Seed: seed, Duration: time.Second, Compact: true,
		Roles: []string{"register", "hallwatch"}, Think: 300 * time.Millisecond,
	}
	s.Schedule = slices.Insert(s.draw(), 1, Fault{Kind: operated, Draw: seed})
	for i := range s.Schedule {
		s.Schedule[i].N = i
	}
	configure := s.configure(150*time.Millisecond, seed%3 > 0)
	return s, Options{
		Net: []Conditions{LAN, Rough}[seed%2], Sync: time.Millisecond, Hiccups: 0.005,
		Configure: func(cfg *cluster.Config) {
			configure(cfg)
			cfg.Network = responseLosingNetwork{cfg.Network}
			if cfg.BootstrapExpect == 0 {
				cfg.ID, cfg.Join = contested, nil
			}
		},
	}
}

// operators is the state of that fault.
type operators struct {
	*activeFault
	machines []int
	clock    atomic.Int64 // orders the calls, also within one instant of virtual time
}

// operate runs the rounds, checks them, and leaves the cluster with its founders.
func (t *activeFault) operate() {
	t.AwaitReady()
	o := &operators{activeFault: t, machines: []int{t.Add(), t.Add()}}
	o.restart()
	calls := []*memberCall{o.list()}
	for range operatorRounds {
		calls = append(calls, o.round(calls[len(calls)-1])...)
	}
	if err := checkMembers(calls); err != nil {
		t.t.Fatal(err)
	}
	t.Await(contested+" to be removed", func() bool {
		_ = t.Node(0).RemoveMember(context.Background(), contested, false, 0) // the list tells
		return len(o.list().listed) == 0
	})
	for _, i := range o.machines {
		t.Retire(i)
	}
}

// round lets both operators act on what they have seen. The last call that it returns is a new list.
func (o *operators) round(seen *memberCall) []*memberCall {
	leader := o.leader()
	disturb := o.disturbance(leader)
	var calls []*memberCall
	var running sync.WaitGroup
	for range 2 {
		own := o.draw(seen, leader)
		calls = append(calls, own...)
		delay := o.moment()
		running.Go(func() {
			time.Sleep(delay)
			for _, call := range own {
				o.send(call)
			}
		})
	}
	time.Sleep(o.moment())
	disturb()
	running.Wait()
	o.restart()
	time.Sleep(2 * o.timeout())
	if slices.ContainsFunc(calls, (*memberCall).mayBeUnderWay) {
		time.Sleep(2 * cluster.StallLimit(o.timeout()))
	}
	for _, call := range calls {
		call.settled = o.clock.Add(1)
	}
	return append(calls, o.list())
}

// restart ends all faults, and starts the nodes that have stopped.
func (o *operators) restart() {
	for _, i := range o.machines {
		if node := o.Node(i); node != nil && stopped(node.Removed()) {
			o.Kill(i)
		}
	}
	o.Mend()
	for _, i := range o.machines {
		o.Doom(i) // a removed node may stop itself
	}
}

// moment returns no delay, or one within the time that a change takes.
func (o *operators) moment() time.Duration {
	return time.Duration(o.rng.Int64N(2) * o.rng.Int64N(int64(4*o.opts.Net.Delay+2*o.opts.Sync)))
}

// disturbance returns the fault of a round.
func (o *operators) disturbance(leader int) func() {
	switch o.rng.IntN(8) {
	case 0, 1: // it still reaches the new machines
		founders := slices.DeleteFunc([]int{0, 1, 2}, func(i int) bool { return i == leader })
		return func() { o.Net.Partition([]string{o.name(leader)}, o.names(founders)) }
	case 2:
		return func() { o.Kill(leader) }
	case 3:
		return func() { o.Kill(pick(o.rng, o.machines...)) }
	}
	return func() {}
}

// draw returns an operator's call, and sometimes its repetition.
func (o *operators) draw(seen *memberCall, leader int) (calls []*memberCall) {
	change := memberChange{
		verb:    pick(o.rng, verbAdd, verbReplace, verbRemove, verbRemove, verbRemove, verbPromote, verbPromote, verbDemote),
		addr:    o.Net.Addr(o.name(pick(o.rng, o.machines...))),
		replica: o.rng.IntN(3) == 0, ifConfig: pick(o.rng, 0, 0, 0, seen.config),
	}
	if len(seen.listed) == 0 && o.rng.IntN(4) > 0 {
		change.verb = verbAdd
	}
	for range pick(o.rng, 1, 1, 2) {
		call := &memberCall{memberChange: change, via: pick(o.rng, 0, 1, 2, leader, leader)}
		call.loseResponse.Store(o.rng.IntN(3) == 0)
		calls = append(calls, call)
	}
	return calls
}

func pick[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

// send makes a call, and records its outcome.
func (o *operators) send(call *memberCall) {
	call.began = o.clock.Add(1)
	defer func() { call.ended = o.clock.Add(1) }()
	p := o.Server(call.via).process()
	if p == nil {
		call.err = &cluster.UnavailableError{Reason: "the node is down"}
		return
	}
	ctx := context.WithValue(context.Background(), memberCallKey{}, call)
	switch call.verb {
	case verbAdd:
		call.err = p.node.AddMember(ctx, contested, call.addr, call.replica, call.ifConfig)
	case verbReplace:
		call.err = p.node.ReplaceMember(ctx, contested, call.addr, call.replica, call.ifConfig)
	case verbRemove:
		call.err = p.node.RemoveMember(ctx, contested, false, call.ifConfig)
	case verbPromote:
		call.err = p.node.Promote(ctx, contested, call.ifConfig)
	case verbDemote:
		call.err = p.node.Demote(ctx, contested, call.ifConfig)
	}
	if stopped(p.killed) {
		call.err = &cluster.UnknownError{Reason: "the node was killed"}
	}
}

// leader is like Cluster.Leader, but also finds a node whose name is not that of its machine.
func (o *operators) leader() (leader int) {
	o.Await("a leader", func() bool {
		return slices.ContainsFunc(o.Servers(), func(s *Server) bool {
			leader = s.number()
			node := s.Node()
			return node != nil && node.OwnStatus().FailureTolerance != nil
		})
	})
	return leader
}

// list reads the committed members that have the contested name.
func (o *operators) list() *memberCall {
	call := &memberCall{memberChange: memberChange{verb: verbList}, began: o.clock.Add(1)}
	o.Await("the committed members", func() bool {
		node := o.Node(o.leader())
		if node == nil {
			return false
		}
		_, err := node.Read(context.Background())
		status := node.OwnStatus()
		call.config = status.ConfigIndex
		call.listed = slices.DeleteFunc(status.Members, func(m cluster.Member) bool { return m.ID != contested })
		return err == nil && status.Commit >= status.ConfigIndex
	})
	call.ended = o.clock.Add(1)
	return call
}

// memberCallKey finds the *memberCall in the context of the requests that a node sends for it.
type memberCallKey struct{}

// responseLosingNetwork loses the leader's first response to a call that asks for that.
type responseLosingNetwork struct{ cluster.Network }

// Open implements cluster.Network.
func (n responseLosingNetwork) Open(
	self cluster.Identity, resolve func(raft.ServerID) (string, bool),
) (raft.Transport, cluster.Channel, error) {
	transport, channel, err := n.Network.Open(self, resolve)
	return transport, responseLosingChannel{channel}, err
}

type responseLosingChannel struct{ cluster.Channel }

// Send implements cluster.Channel.
func (c responseLosingChannel) Send(
	ctx context.Context, to raft.ServerID, m cluster.Method, req []byte, done func([]byte, error),
) {
	call, ok := ctx.Value(memberCallKey{}).(*memberCall)
	c.Channel.Send(ctx, to, m, req, func(answer []byte, err error) {
		switch {
		case !ok:
		case err != nil:
			call.noteFailure(err)
		case call.loseResponse.Swap(false):
			answer, err = nil, errReset
		}
		done(answer, err)
	})
}
