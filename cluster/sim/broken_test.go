//go:build broken

package sim

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"conclave/cluster"
	"conclave/cluster/disk"
	"conclave/cluster/internal/consensus"
	"conclave/fsm"
)

// TestBroken runs compact storms on builds that do one thing wrong, and has the
// checkers find out: each within some seeds, and by the word of the checker that is
// there for it. TestCheckers_CatchBrokenBuilds_NoRace runs it, in a build of its own.
func TestBroken(t *testing.T) {
	for _, test := range []struct {
		defects []string
		guards  string // what the defect leaves out
		wants   string // a complaint that has to be among those made
		roles   []string
		kinds   []string // of faults; nil: all
	}{
		{[]string{"skipFenceCheck"}, "the fence check", "holds with fence", []string{"locker", "intruder"}, nil},
		{[]string{"skipTermCheck", "keepOldLeadership"}, "the term guard of expiry", "before the end of its lease", []string{"register", "locker"}, []string{"leadership transferred again and again"}},
		{[]string{"skipLeaseExtension"}, "a new leader's full TTL", "before the end of its lease", []string{"register", "locker"}, []string{"leadership transferred", "killed"}},
		{[]string{"skipReadRound"}, "the read's round", "stale read", nil, []string{"paused"}},
		{[]string{"skipFrames"}, "an event", "all nodes together", nil, nil},
		{[]string{"skipRecall"}, "the memory of requests", "was written at revs", nil, nil},
		{[]string{"skipRollback"}, "a transaction's rollback", "half a transaction", []string{"notary"}, nil},
		{[]string{"skipSessionCheck"}, "the session that a write names", "was applied in", []string{"visitor"}, nil},
		{[]string{"askProgram"}, "the rules of the state", "differ", []string{"register"}, []string{"killed"}},
	} {
		t.Run(strings.Join(test.defects, " and "), func(t *testing.T) {
			for _, defect := range test.defects {
				breaks := fsm.Break
				if slices.Contains([]string{"skipReadRound", "keepOldLeadership", "skipLeaseExtension"}, defect) {
					breaks = cluster.Break
				}
				defer breaks(defect)()
			}
			const most = 400
			for seed := range uint64(most) {
				s, opts := CompactStorm(seed + 1)
				s.Roles = test.roles
				s.Schedule = s.draw()
				for i := range s.Schedule {
					if test.kinds != nil {
						s.Schedule[i].Kind = test.kinds[i%len(test.kinds)]
						s.Schedule[i].Lasts = max(s.Schedule[i].Lasts, 400*time.Millisecond)
					}
				}
				_, wrong := Trial(t, s, opts)
				i := slices.IndexFunc(wrong, func(err error) bool { return strings.Contains(err.Error(), test.wants) })
				if i >= 0 {
					t.Logf("caught without %s, by seed %d: %s", test.guards, seed+1, strings.SplitN(wrong[i].Error(), "\n", 2)[0])
					return
				}
			}
			t.Errorf("%d seeds without %s, and nobody complained of %q", most, test.guards, test.wants)
		})
	}
	for _, test := range []struct{ defect, guards, wants string }{
		{"refuseSnapshotGap", "what a start does about a gap before a snapshot", "is missing"},
		{"verifyOldSnapshots", "what a start does about a half-deleted snapshot", "no such file"},
	} {
		t.Run(test.defect, func(t *testing.T) {
			defer disk.Break(test.defect)()
			const most = 400
			for seed := range uint64(most) {
				s, opts := FolderStorm(seed + 1)
				_, wrong := Trial(t, s, opts)
				i := slices.IndexFunc(wrong, func(err error) bool { return strings.Contains(err.Error(), test.wants) })
				if i >= 0 {
					t.Logf("caught without %s, by seed %d: %v", test.guards, seed+1, wrong[i])
					return
				}
			}
			t.Errorf("%d seeds without %s, and every node started", most, test.guards)
		})
	}
	t.Run("floorTooHigh", func(t *testing.T) {
		defer fsm.Break("floorTooHigh")()
		const most = 20
		for seed := range uint64(most) {
			s, opts := fullStorm(seed + 1)
			_, wrong := Trial(t, s, opts)
			if slices.ContainsFunc(wrong, func(err error) bool { return strings.Contains(err.Error(), "were forgotten") }) {
				t.Logf("caught without the response at the floor, by seed %d", seed+1)
				return
			}
		}
		t.Errorf("%d storms with a floor that is one too high, and no response was missing", most)
	})
	t.Run("forgetPromises in storms", func(t *testing.T) {
		defer consensus.Break("forgetPromises")()
		const most = 400
		for seed := range uint64(most) {
			s, opts := DistantStorm(seed + 1)
			_, wrong := Trial(t, s, opts)
			if slices.ContainsFunc(wrong, func(err error) bool { return strings.Contains(err.Error(), "stale read") }) {
				t.Logf("caught without the reads' wait for a promise, by seed %d of the distant storms", seed+1)
				return
			}
		}
		t.Errorf("%d distant storms without the reads' wait for a promise, and no read was stale", most)
	})
	for _, schedule := range promiseSchedules {
		t.Run(schedule.defect, func(t *testing.T) {
			breaks := consensus.Break
			if schedule.defect == "skipReadTerm" {
				breaks = cluster.Break
			}
			defer breaks(schedule.defect)()
			var h *History
			wrong := Try(t, Storm{Calm: true}, func(t testing.TB) {
				opts := promiseOptions(schedule.nodes)
				h = NewHistory()
				opts.History = h
				schedule.run(t, Start(t, opts), h)
			})
			wrong = append(wrong, h.Check()...)
			i := slices.IndexFunc(wrong, func(err error) bool { return strings.Contains(err.Error(), schedule.wants) })
			if i < 0 {
				t.Fatalf("without %s, nobody complained of %q: %v", schedule.guards, schedule.wants, wrong)
			}
			t.Logf("caught without %s: %s", schedule.guards, strings.SplitN(wrong[i].Error(), "\n", 2)[0])
		})
	}
	t.Run("skipDiskWait", func(t *testing.T) { // storms seldom meet it: this is the way to
		defer consensus.SkipDiskWait()()
		for range 20 { // the two may have elected one that has the entry
			v := &verdict{}
			var h *History
			synctest.Test(t, func(t *testing.T) {
				v.TB, h = t, NewHistory()
				opts := ordinary(13)
				opts.History = h
				c := Start(v, opts)
				oneDisk(v, c, h)
				c.Mend()
				c.AwaitReady()
				c.Settle()
			})
			if wrong := h.Check(); len(wrong) > 0 {
				t.Logf("caught without the leader's own disk before a commit is told: %s", strings.SplitN(wrong[0].Error(), "\n", 2)[0])
				return
			}
		}
		t.Error("acknowledged writes are gone, and nobody complained")
	})
}
