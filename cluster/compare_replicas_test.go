package cluster

import (
	"testing"
	"time"

	"conclave/fsm"
)

// TestDivergence_EachComparisonIsShort: a hash takes about hashTime, or one part if that takes longer. Within an hour
// all parts are compared, once after the last change; small states with each request.
func TestDivergence_EachComparisonIsShort(t *testing.T) {
	for _, whole := range []time.Duration{0, 10 * time.Millisecond, time.Second, 3 * time.Second, 30 * time.Second} {
		d, index := &divergence{parts: 1}, uint64(10)
		compare := func() (parts uint64) {
			t.Helper()
			r, ok := d.request(index, time.Minute)
			if !ok {
				return 0
			}
			index++ // of the request itself
			d.noteRequest(fsm.HashRequest{Part: r.Part, Parts: r.Parts, View: viewAt(index)})
			took := whole * time.Duration(r.Parts) / fsm.HashParts
			if took > max(hashTime, whole/fsm.HashParts) {
				t.Fatalf("of %v, a hash takes %v", whole, took)
			}
			d.noteTime(r.Parts, took)
			return r.Parts
		}
		for range 10 {
			compare()
		}
		if parts := compare(); whole < hashTime && parts != 0 && parts != fsm.HashParts {
			t.Errorf("of %v, %d parts are compared at a time", whole, parts)
		}
		index += 5 // something changes
		compared := uint64(0)
		for range 60 { // minutes
			compared += compare()
		}
		if compared < fsm.HashParts {
			t.Errorf("of %v, %d parts are compared within an hour", whole, compared)
		}
		if compare() != 0 {
			t.Errorf("of %v, replicas compare what they have compared", whole)
		}
	}
}

// viewAt returns the view of an empty state as of a log index.
func viewAt(index uint64) *fsm.View {
	s := fsm.NewState()
	s.Apply(index, 1, &fsm.LogEntry{V: fsm.FormatVersion})
	return s.Publish()
}
