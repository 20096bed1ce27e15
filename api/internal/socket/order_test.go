package socket

import (
	"testing"

	"conclave/fsm"
)

// heldLane keeps what is submitted until the test answers it.
type heldLane struct{ done []func(*fsm.Result, error) }

func (l *heldLane) SubmitTraced(_ string, c *fsm.Command, done func(*fsm.Result, error)) {
	l.Submit(c, done)
}

func (l *heldLane) Submit(_ *fsm.Command, done func(*fsm.Result, error)) {
	l.done = append(l.done, done)
}

// A read sees all writes sent before it, also when a later write has its result first.
func TestG11_Regression_AReadWaitsForTheWritesBeforeIt(t *testing.T) {
	lane := &heldLane{}
	k := &Socket{lane: lane, closed: true}
	k.changed.L = &k.mu
	ignore := func(*fsm.Result, error) {}
	k.submitChecked("", &fsm.Command{}, ignore)
	k.reads = []read{{afterWrite: 1}}
	k.submitChecked("", &fsm.Command{}, ignore)
	lane.done[1](nil, nil) // refused at once: the node is overloaded
	if n := k.readyReads(); n != 0 {
		t.Error("the read runs before the write that was sent before it has a result")
	}
	lane.done[0](nil, nil)
	if n := k.readyReads(); n != 1 || len(k.early) != 0 {
		t.Errorf("%d reads may run, %d writes are kept", n, len(k.early))
	}
}
