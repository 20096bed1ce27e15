package health

import (
	"fmt"
	"testing"
	"time"
)

func TestVerdicts_CanStop(t *testing.T) {
	voter := func(id string, has Condition, lagging bool) Verdict {
		return Verdict{Member: Member{ID: id, Voter: true}, Condition: has, Lagging: lagging}
	}
	a, b, replica := voter("a", OK, false), voter("b", OK, false), Verdict{Member: Member{ID: "r"}}
	unready := func(id string) Verdict {
		return Verdict{Member: Member{ID: id, Voter: true}, Report: Report{Unready: true}}
	}
	for name, test := range map[string]struct {
		all  Verdicts
		want bool
	}{
		"one voter":                   {Verdicts{a}, false},
		"two voters":                  {Verdicts{a, b}, false},
		"two voters and a replica":    {Verdicts{a, b, replica}, false},
		"three voters":                {Verdicts{a, b, voter("c", OK, false)}, true},
		"the third is silent":         {Verdicts{a, b, voter("c", Silent, false)}, false},
		"the third is slow":           {Verdicts{a, b, voter("c", SlowDisk, false)}, true},
		"it is slow and behind":       {Verdicts{a, b, voter("c", SlowDisk, true)}, false},
		"the third is not ready":      {Verdicts{a, b, unready("c")}, false},
		"it is not ready itself":      {Verdicts{unready("a"), b, voter("c", OK, false)}, true},
		"none is ready":               {Verdicts{unready("a"), unready("b"), unready("c")}, true},
		"the majority needs its vote": {Verdicts{unready("a"), b, voter("c", Silent, false)}, false},
	} {
		if got := test.all.CanStop("a"); got != test.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestTracker_ReplicasStepAsideOnlyForMostMembers(t *testing.T) {
	for slow, want := range map[int]int{1: 1, 3: 3, 4: 0} {
		now := time.Unix(1, 0)
		tracker, o := NewTracker(now, "0", 1, time.Second), Observation{Own: Report{Addr: "0", Applied: 1}}
		for i := range 7 {
			id := fmt.Sprint(i)
			r := Report{Addr: id, Applied: 1}
			if i >= 7-slow {
				r.Typical, r.SlowFor = 300*time.Millisecond, time.Minute
			}
			o.Members = append(o.Members, Member{ID: id, Voter: i < 3, Reachable: true})
			tracker.Hear(now, id, r, 1)
		}
		if got := len(tracker.Judge(now, o).where(func(v Verdict) bool { return v.StepAside })); got != want {
			t.Errorf("of %d slow replicas, %d step aside; want %d", slow, got, want)
		}
	}
}
