package health

import (
	"testing"
	"time"
)

func TestRelief_WithAFollowerThatOnlySeemsUnable(t *testing.T) {
	voter := func(id string, has Condition, r Report) Verdict {
		r.Addr = id
		return Verdict{Member: Member{ID: id, Voter: true, Reachable: true}, Condition: has, Report: r}
	}
	restoring := voter("c", StaysBehind, Report{})
	restoring.Restoring = true
	hangs := voter("a", DiskHangs, Report{Pending: 5 * time.Second})
	wasSlow := voter("c", SlowDisk, Report{Disk: time.Second, Idle: time.Minute})
	justSlow := voter("c", OK, Report{Disk: 400 * time.Millisecond, Last: 3 * time.Second})
	for name, test := range map[string]struct {
		leader, third Verdict
		want          bool
	}{
		"it waits for a stalled leader's snapshot": {voter("a", Stalled, Report{}), restoring, true},
		"its disk was slow, and is idle":           {hangs, wasSlow, true},
		"the leader loses packets":                 {voter("a", LosesPackets, Report{}), wasSlow, true},
		"its disk is about as slow":                {hangs, voter("c", SlowDisk, Report{Disk: 3 * time.Second, Idle: time.Minute}), false},
		"its disk has just become as slow":         {hangs, justSlow, false},
	} {
		to, ok := Verdicts{test.leader, voter("b", OK, Report{}), test.third}.Relief("a", time.Minute, time.Second)
		if ok != test.want || ok && to.ID != "b" {
			t.Errorf("%s: got %q, %v", name, to.ID, ok)
		}
	}
}
