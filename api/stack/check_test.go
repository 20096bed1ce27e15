//go:build !broken

package stack

import (
	"errors"
	"os/exec"
	"strings"
	"testing"

	"conclave/client"
	"conclave/client/wire"
	"conclave/internal/tier"
)

// Nothing in an ordinary build can be switched off, so this test makes a build of its own.
func TestCheckers_CatchBrokenBuilds_NoRace(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.NoRace(t)
	cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-tags=broken,nomsgpack", "-run=^TestBroken$", "-v")
	out, err := cmd.CombinedOutput()
	if err != nil || strings.Count(string(out), "caught without ") != 2 {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	t.Logf("%s", out)
}

// Each checker complains of one mistake in the record of a storm that has passed.
func TestCheck_Fails_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	tier.Exhaustive(t)
	for name, test := range map[string]struct {
		checker string
		spoil   func(r *Record, t *truth, acknowledged *call)
	}{
		"a write is lost":     {"once", func(_ *Record, t *truth, c *call) { delete(t.written, c.value) }},
		"a write is repeated": {"once", func(_ *Record, t *truth, c *call) { t.written[c.value] = []uint64{c.rev, 1e6} }},
		"a write is denied":   {"once", func(_ *Record, _ *truth, c *call) { c.err = wire.Errorf(wire.Unavailable, "") }},
		"a copy lacks a key": {"mirror", func(r *Record, _ *truth, _ *call) {
			delete(lastCopy(r), item{entry, lastKey, ""})
		}},
		"a copy keeps a key": {"mirror", func(r *Record, _ *truth, _ *call) {
			lastCopy(r)[item{entry, "open/x", ""}] = "1"
		}},
		"a guest sees secrets": {"sight", func(r *Record, _ *truth, c *call) {
			r.shown("observer", hall, client.Update{Events: []client.Event{{Key: "secret/0", Rev: c.rev}}})
		}},
		"two hold the lock": {"holders", func(r *Record, _ *truth, _ *call) {
			r.beliefs = []belief{{"ada", 1, 10, 20}, {"bob", 2, 19, 30}}
		}},
		"a live session is said to have ended": {"final errors", func(r *Record, _ *truth, _ *call) {
			r.failures = append(r.failures, failure{"ada", lobby, "live", "visit", client.ErrSessionEnded})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s, opts := Storm(4)
			s.Schedule = s.Schedule[:2]
			r, wrong := Trial(t, s, opts)
			must(t, errors.Join(wrong...))
			log, _ := r.history.Log()
			truth := newTruth(log, r.policyRevs)
			r.calls = append(r.calls, call{value: "ada#1", rev: 5})
			truth.written["ada#1"] = []uint64{5}
			test.spoil(r, truth, &r.calls[len(r.calls)-1])
			if wrong := r.check(truth); len(wrong) != 1 || !strings.HasPrefix(wrong[0].Error(), test.checker+": ") {
				t.Errorf("got %v, want one complaint of %q", wrong, test.checker)
			}
		})
	}
}

func lastCopy(r *Record) state {
	copies := r.watchers[0].copies
	return copies[len(copies)-1].state
}
