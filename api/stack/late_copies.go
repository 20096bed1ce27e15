package stack

import (
	"context"
	"fmt"
	"testing"
	"time"

	"conclave/client"
	"conclave/cluster/sim"
	"conclave/fsm"
)

// The suites are rooms whose sessions end all the time, once the newest rules have begun.
var suites = []string{"hotel/0", "hotel/1"}

// LateCopyTrial is like TransferTrial, for writes of one room that may open it. With an odd seed, the storm begins under
// the rules of the last release, so that copies also arrive across the start of the newest ones.
func LateCopyTrial(t *testing.T, seed uint64) (seen map[string]int, wrong []error) {
	t.Helper()
	s, opts := Storm(seed)
	if seed%2 == 1 {
		s, opts.Sim = sim.WithUpgrade(s, opts.Sim)
	}
	return ledgerTrial(t, s, opts, (*world).startVisits)
}

func (w *world) startVisits(newTeller func(name string, patience time.Duration) *teller) {
	porter := newTeller("porter", callLimit)
	for _, room := range suites {
		if _, err := porter.OpenRoom(w.ctx, room, client.Lasting()); err != nil {
			w.t.Fatal(err)
		}
	}
	w.working.Go(porter.keepEnding)
	for i, patience := range []time.Duration{0, 0, 0, time.Second} {
		w.working.Go(newTeller(fmt.Sprint("visitor", i), patience).keepVisiting)
	}
}

// keepVisiting writes to the suites. Half of its writes fail while their room has no session, and then open none.
func (b *teller) keepVisiting() {
	for n := 0; b.w.rest(upTo(b.rand, 200*time.Millisecond)); n++ {
		call := transfer{id: fmt.Sprint(b.name, "#", n), rooms: 1}
		t := client.Txn{Then: []client.Op{client.PutOp("last", call.id)}}
		if n%2 == 0 {
			t.If = []client.Cond{client.Exists("last")}
		}
		b.send(oneOf(b.rand, suites...), call, t, client.OpenLasting())
	}
}

// keepEnding finishes the upgrade, and then ends the suites again and again.
func (b *teller) keepEnding() {
	for b.w.rest(upTo(b.rand, 400*time.Millisecond)) {
		node := oneOf(b.rand, b.w.Servers()...).Node()
		switch {
		case node == nil:
		case node.View().Rules() == fsm.NewestRules:
			_ = b.EndRoom(b.w.ctx, oneOf(b.rand, suites...)) // it may have no session
		case b.w.AllUpgraded():
			ctx, cancel := context.WithTimeout(b.w.ctx, time.Second)
			_ = node.FinishUpgrade(ctx) // refused while a member is old
			cancel()
		}
	}
}
