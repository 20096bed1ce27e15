package inflight

import (
	"slices"
	"testing"
)

// A read sees all writes sent before it, also when a later write has its result first.
func TestG11_Regression_AReadWaitsForTheWritesBeforeIt(t *testing.T) {
	var o Order[string]
	first := o.Submit()
	starts := o.AddRead("read")
	second := o.Submit()
	if o.Complete(second) || starts || o.NextReads() != nil { // refused at once: the node is overloaded
		t.Error("the read runs before the write that was sent before it has a result")
	}
	if !o.Complete(first) {
		t.Error("no runner is started")
	}
	if ready := o.NextReads(); !slices.Equal(ready, []string{"read"}) || len(o.early) != 0 {
		t.Errorf("%q may run, %d writes are kept", ready, len(o.early))
	}
}

func TestOrder_HasOneRunnerAtATime(t *testing.T) {
	var o Order[int]
	if !o.AddRead(1) || o.AddRead(2) {
		t.Error("only the first read must start a runner")
	}
	write := o.Submit()
	o.AddRead(3)
	if ready := o.NextReads(); !slices.Equal(ready, []int{1, 2}) {
		t.Errorf("%v may run", ready)
	}
	if o.NextReads() != nil || !o.Complete(write) {
		t.Error("the runner must end, and the write's result start another")
	}
}
