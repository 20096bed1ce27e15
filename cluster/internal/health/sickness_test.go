package health

import (
	"testing"
	"time"
)

func TestSickness_OnlyACommitEndsAStall(t *testing.T) {
	var s Sickness
	now := time.Unix(1, 0)
	for i, step := range []struct {
		term, commit uint64
		has          Condition
		lasted       time.Duration
		abstains     bool
	}{
		{1, 5, SlowDisk, 0, false},
		{1, 6, SlowDisk, 1, false},
		{2, 6, SlowDisk, 0, false},
		{2, 6, Stalled, 0, true},
		{2, 6, Stalled, 1, true},
		{3, 6, OK, 0, true},
		{3, 6, Stalled, 2, true},
		{3, 7, OK, 0, false},
		{3, 7, Stalled, 0, true},
	} {
		lasted, _ := s.Observe(Check{Now: now, Step: 1, Term: step.term, Commit: step.commit, Has: step.has})
		if abstains := s.Abstains(now, time.Second); lasted != step.lasted || abstains != step.abstains {
			t.Errorf("check %d: it has lasted %d; abstains: %v", i, lasted, abstains)
		}
	}
	if s.Abstains(now.Add(abstainFor*time.Second), time.Second) {
		t.Error("the node never stands again")
	}
}
