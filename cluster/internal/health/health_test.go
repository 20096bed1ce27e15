package health

import (
	"slices"
	"testing"
	"time"
)

// world is a leader and two followers, as the leader observes them.
type world struct {
	reports      [3]Report
	members      []Member
	last, commit uint64
}

// judge returns the verdicts after four seconds of writes. fault changes each observation.
func judge(fault func(w *world)) (all Verdicts) {
	now := time.Unix(1, 0)
	tracker := NewTracker(now, "a", 1, time.Second)
	for index := uint64(2); index < 10; index++ {
		now = now.Add(time.Second / 2)
		w := world{last: index, commit: index}
		for i, id := range []string{"a", "b", "c"} {
			w.reports[i] = Report{Addr: id, Applied: index, Disk: time.Millisecond}
			w.members = append(w.members, Member{ID: id, Voter: true, Match: index, Reachable: true})
		}
		fault(&w)
		tracker.Hear(now, "b", w.reports[1], w.reports[0].Applied)
		tracker.Hear(now, "c", w.reports[2], w.reports[0].Applied)
		all = tracker.Judge(now, Observation{w.reports[0], w.last, w.commit, w.members})
	}
	return all
}

func (w *world) stall() {
	w.commit = 1
	for i := range w.members {
		w.members[i].Match, w.reports[i].Applied = 1, 1
	}
}

func (w *world) loseLarge(reachEachOther bool) {
	for i := 1; i < 3; i++ {
		w.reports[i].LosesPackets, w.reports[i].ReachesOthers = true, reachEachOther
	}
}

func TestTracker_Judge(t *testing.T) {
	const slow, late = 700 * time.Millisecond, 35 * time.Millisecond
	for name, test := range map[string]struct {
		fault            func(w *world)
		want             []Condition
		aside, successor string
	}{
		"all is well":    {func(*world) {}, []Condition{OK, OK, OK}, "", ""},
		"one slow write": {func(w *world) { w.reports[0].Disk = slow }, []Condition{OK, OK, OK}, "", ""},
		"a slow leader":  {func(w *world) { w.reports[0].Typical = slow }, []Condition{SlowDisk, OK, OK}, "", "b"},
		"a late leader":  {func(w *world) { w.reports[0].Late = slow }, []Condition{SlowMachine, OK, OK}, "", "b"},
		"a follower's writes wait for its CPU quota": {
			func(w *world) { w.reports[1].Typical, w.reports[1].Late = 300*time.Millisecond, 40*time.Millisecond },
			[]Condition{OK, SlowMachine, OK},
			"", "",
		},
		"a slow majority": {
			func(w *world) { w.reports[0].Typical, w.reports[1].Typical = slow, slow },
			[]Condition{OK, OK, OK},
			"", "",
		},
		"a follower's disk has a hiccup": {
			func(w *world) { w.reports[1].Typical, w.reports[1].SlowFor = slow, 2*time.Second },
			[]Condition{OK, SlowDisk, OK},
			"", "",
		},
		"a follower's disk stays slow": {
			func(w *world) { w.reports[1].Typical, w.reports[1].SlowFor = slow, 3*time.Second },
			[]Condition{OK, SlowDisk, OK},
			"b", "",
		},
		"the followers reach only each other": {
			func(w *world) { w.loseLarge(true) }, []Condition{LosesPackets, LosesPackets, LosesPackets}, "", "b",
		},
		"the followers reach nobody": {
			func(w *world) { w.loseLarge(false) }, []Condition{OK, LosesPackets, LosesPackets}, "", "",
		},
		"one follower is behind": {func(w *world) { w.reports[1].Applied = 1 }, []Condition{OK, StaysBehind, OK}, "b", ""},
		"saturation leaves both behind": {
			func(w *world) { w.reports[1].Applied, w.reports[2].Applied = 1, 1 },
			[]Condition{OK, StaysBehind, StaysBehind},
			"", "",
		},
		"one follower is behind, and busy like the leader": {
			func(w *world) { w.reports[1].Applied, w.reports[1].Overloaded, w.reports[0].Overloaded = 1, true, true },
			[]Condition{OK, Behind, OK},
			"", "",
		},
		"a follower's disk seems slow, and it is busy like the leader": {
			func(w *world) {
				w.reports[1].Typical, w.reports[1].Overloaded, w.reports[0].Overloaded = slow, true, true
			},
			[]Condition{OK, SlowDisk, OK},
			"", "",
		},
		"a follower's disk is slower than the late timers of two nodes explain": {
			func(w *world) {
				w.reports[1].Typical, w.reports[1].SlowFor = slow, time.Minute
				w.reports[1].Late, w.reports[0].Late = late, late
			},
			[]Condition{SlowMachine, SlowDisk, OK},
			"b", "c",
		},
		"a follower's disk hangs, and it is busy like the leader": {
			func(w *world) {
				w.reports[1].Applied, w.reports[1].Pending, w.reports[1].Disk = 1, 3500*time.Millisecond, 3500*time.Millisecond
				w.reports[1].Overloaded, w.reports[0].Overloaded = true, true
			},
			[]Condition{OK, DiskHangs, OK},
			"b", "",
		},
		"the only busy node is behind": {
			func(w *world) { w.reports[1].Applied, w.reports[1].Overloaded = 1, true },
			[]Condition{OK, StaysBehind, OK},
			"b", "",
		},
		"the only calm node is behind": {
			func(w *world) { w.reports[1].Applied, w.reports[0].Overloaded, w.reports[2].Overloaded = 1, true, true },
			[]Condition{OK, StaysBehind, OK},
			"b", "",
		},
		"nothing commits": {(*world).stall, []Condition{Stalled, OK, OK}, "", "b"},
		"only the longer log can win": {
			func(w *world) { w.stall(); w.members[1].Match, w.reports[1].Applied = 0, 0 },
			[]Condition{Stalled, StaysBehind, OK},
			"", "c",
		},
		"commits wait for a snapshot": {
			func(w *world) { w.stall(); w.members[1].Restoring, w.members[2].Reachable = true, false },
			[]Condition{OK, OK, OK},
			"", "",
		},
		"commits wait for the followers' disks": {
			func(w *world) { w.stall(); w.reports[1].Disk, w.reports[2].Disk = slow, slow },
			[]Condition{OK, OK, OK},
			"", "",
		},
		"a disk was slow before the stall": {
			func(w *world) { w.stall(); w.reports[1].Disk, w.reports[1].Idle = slow, time.Minute },
			[]Condition{Stalled, OK, OK},
			"", "c",
		},
		"a single voter is always one entry ahead of its commits": {
			func(w *world) { w.members = w.members[:1]; w.last++ }, []Condition{OK}, "", "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			all, got, aside := judge(test.fault), []Condition{}, ""
			for _, v := range all {
				if got = append(got, v.Condition); v.StepAside {
					aside += v.ID
				}
			}
			to, _ := all.Relief("a", time.Second, time.Second)
			if !slices.Equal(got, test.want) || aside != test.aside || to.ID != test.successor {
				t.Errorf("got %v, aside %q, successor %q; want %v, %q, %q",
					got, aside, to.ID, test.want, test.aside, test.successor)
			}
		})
	}
}

func TestLink_SharedLoadExcusesLateResponsesButNoSilence(t *testing.T) {
	answered := time.Unix(100, 0)
	for name, test := range map[string]struct {
		shares        bool
		after, silent time.Duration
		want          bool
	}{
		"the only busy node":         {false, 2 * time.Second, 0, true},
		"busy like the others":       {true, 2 * time.Second, 0, false},
		"the leader is silent too":   {true, 1100 * time.Millisecond, 1100 * time.Millisecond, true},
		"no response comes for long": {true, 4 * time.Second, 0, true},
	} {
		link, now := NewLink(time.Second), answered.Add(test.after)
		link.Answer(answered, "")
		link.ShareLoad(test.shares)
		if got, _ := link.Suspects(Contact{Now: now, Follows: true, Heard: now.Add(-test.silent)}); got != test.want {
			t.Errorf("%s: it suspects a cut: %v", name, got)
		}
	}
}

func TestLateness(t *testing.T) {
	var m Lateness
	now := time.Unix(1, 0)
	expect := func(samples int, each, want, wantAsLeader time.Duration) {
		t.Helper()
		for range samples {
			m.Add(each)
		}
		if late, asLeader := m.Get(now); late != want || asLeader != wantAsLeader {
			t.Errorf("got %v, and %v as a leader; want %v and %v", late, asLeader, want, wantAsLeader)
		}
	}
	expect(lateSamples/2, time.Minute, 0, 0) // a few pauses do not count
	expect(lateSamples, time.Second, time.Second, time.Second)
	m.Yield(now, time.Second)
	expect(lateSamples, 0, 0, time.Second)
	now = now.Add(tooSlowFor)
	expect(0, 0, 0, 0)
}
