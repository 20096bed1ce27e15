package health

import (
	"strings"
	"testing"
	"time"
)

func TestTracker_ANewMemberIsNeitherSilentNorStuckWhileItCatchesUp(t *testing.T) {
	now := time.Now()
	tracker := NewTracker(now.Add(-time.Hour), "a", 1000, time.Second)
	judge := func() Verdict {
		members := []Member{{ID: "a", Voter: true}, {ID: "new"}}
		return tracker.Judge(now, Observation{Own: Report{Applied: 1000}, Members: members}).Of("new")
	}
	if v := judge(); v.Condition != Unknown {
		t.Errorf("before its first report: %+v", v)
	}
	for second := range uint64(10) {
		now = now.Add(time.Second)
		tracker.Hear(now, "new", Report{Applied: min(second, 5)}, 1000)
		if v := judge(); v.Joining != (second < 5+DeadAfter) || v.KeepsUp() {
			t.Errorf("it makes progress for 5 s; after %d s: %+v", second, v)
		}
	}
}

func TestTracker_ANewMemberThatCannotReportYetIsReceivingItsSnapshot(t *testing.T) {
	for _, reachable := range []bool{true, false} {
		now := time.Now()
		tracker := NewTracker(now.Add(-time.Hour), "a", 1000, time.Second)
		members := []Member{{ID: "a", Voter: true}, {ID: "new", Restoring: true, Reachable: reachable}}
		var v Verdict
		for range 20 {
			now = now.Add(time.Second)
			v = tracker.Judge(now, Observation{Own: Report{Applied: 1000}, Members: members}).Of("new")
		}
		if !v.Joining || strings.Contains(v.Reason, "first snapshot") != reachable {
			t.Errorf("reachable %v: %+v", reachable, v)
		}
	}
}
