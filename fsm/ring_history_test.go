package fsm

import (
	"fmt"
	"slices"
	"testing"
)

func TestRing_APageOfHistoryReadsOnlyItsFramesAndTheirPredecessors(t *testing.T) {
	r := newRing("s", 0)
	var frames []*Frame
	for rev := uint64(1); rev <= 100; rev++ {
		e := &Entry{Key: fmt.Sprint(rev % 40), Value: fmt.Append(nil, rev), Rev: rev}
		f := &Frame{Rev: rev, only: [1]stored{{entry: pack(DefaultStore, e), previousRev: rev - min(rev, 40)}}}
		r.append(f, 0, 0, false)
		frames = append(frames, f)
	}
	for f := range r.Backward(90) {
		if got := r.PreviousValue(f, 0); string(got) != fmt.Sprint(f.Rev-40) {
			t.Errorf("before revision %d, the value was %s", f.Rev, got)
		}
		if f.Rev == 89 {
			break
		}
	}
	if read := slices.DeleteFunc(frames, func(f *Frame) bool { return f.Events == nil }); len(read) != 4 {
		t.Errorf("%d frames were read, want 4", len(read))
	}
}
