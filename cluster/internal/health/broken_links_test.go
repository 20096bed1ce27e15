package health

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// linkTrial is a leader "l" with the followers "a" and "b", of which "a" dials "b".
type linkTrial struct {
	now     time.Time
	tracker *Tracker
	dials   *Dials
}

// second lets a second pass, in which "a" dials once and some followers report twice. It returns whether the link from
// "a" to "b" counts as broken then.
func (k *linkTrial) second(succeeds bool, heard ...string) bool {
	k.dials.Begin(k.now, "b")(k.now, succeeds)
	var all Verdicts
	for range 2 {
		k.now = k.now.Add(time.Second / 2)
		for _, id := range heard {
			r := Report{Addr: id}
			if id == "a" {
				r.Dials = k.dials.Report(k.now, func(string) bool { return true })
			}
			k.tracker.Hear(k.now, id, r, 0)
		}
		all = k.tracker.Judge(k.now, Observation{Members: []Member{
			{ID: "l", Voter: true}, {ID: "a", Voter: true}, {ID: "b", Voter: true},
		}})
	}
	return slices.Contains(all.Of("a").CannotDial, "b")
}

func TestTracker_BrokenLinks(t *testing.T) {
	// Each letter is a second: s a success, f a failure, b a failure while "b" is silent, a one while "a" is, and r one
	// after a restart of "a". In want, X marks the seconds after which the link is broken.
	for name, test := range map[string]struct{ seconds, want string }{
		"three failures break it, and one success clears it": {"sffffsff", "...XX..."},
		"failures must be in a row":                          {"sffsffsff", "........."},
		"a member that is down is no broken link":            {"sbbbbbbffs", ".........."},
		"failures count again once it is back":               {"sbbbbbffff", ".........X"},
		"the node that dials was paused":                     {"saaaaffs", "........"},
		"a restart of the other end does not clear it":       {"sfffbbbbfs", "...XXX..X."},
		"a restart of the node that dials does not clear it": {"sfffrfs", "...XXX."},
	} {
		t.Run(name, func(t *testing.T) {
			start := time.Unix(1000, 0)
			k := &linkTrial{start, NewTracker(start, "l", 0, time.Second), new(Dials)}
			got := ""
			for _, letter := range test.seconds {
				if letter == 'r' {
					k.dials = new(Dials)
				}
				heard := slices.DeleteFunc([]string{"a", "b"}, func(id string) bool { return id == string(letter) })
				got += map[bool]string{true: "X", false: "."}[k.second(letter == 's', heard...)]
			}
			if got != test.want {
				t.Errorf("after %s: got %s, want %s", test.seconds, got, test.want)
			}
		})
	}
}

func TestDials_ForgetsNodesThatDoNotVote(t *testing.T) {
	var d Dials
	d.Begin(time.Time{}, "gone")(time.Time{}, false)
	for _, isVoter := range []bool{false, true} {
		if got := d.Report(time.Time{}, func(string) bool { return isVoter }); got != nil {
			t.Errorf("got %v, want no links", got)
		}
	}
}

func TestVerdicts_BrokenLinksLowerTheTolerance(t *testing.T) {
	for _, test := range []struct {
		voters, broken string // "ab": a cannot dial b
		tolerance      int
		canStop        string
	}{
		{"abc", "", 1, "abc"},
		{"abc", "bc", 0, "bc"},
		{"abc", "bc cb", 0, "bc"},
		{"abcde", "bc", 2, "abcde"},
		{"abcde", "bc de", 2, "abcde"},
		{"abcde", "cd ce de", 1, "abcde"},
		{"abcde", "bc bd be cd ce de", 0, "bcde"},
	} {
		t.Run(fmt.Sprint(test.voters, " without ", test.broken), func(t *testing.T) {
			var all Verdicts
			for _, id := range strings.Split(test.voters, "") {
				v := Verdict{Member: Member{ID: id, Voter: true}}
				for l := range strings.FieldsSeq(test.broken) {
					if l[:1] == id {
						v.CannotDial = append(v.CannotDial, l[1:])
					}
				}
				all = append(all, v)
			}
			canStop := ""
			for _, v := range all.where(func(v Verdict) bool { return all.CanStop(v.ID) }) {
				canStop += v.ID
			}
			if got := all.Tolerance(); got != test.tolerance || canStop != test.canStop {
				t.Errorf("%d may fail and %q can stop, want %d and %q", got, canStop, test.tolerance, test.canStop)
			}
		})
	}
}
