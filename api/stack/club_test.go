package stack

import (
	"errors"
	"testing"

	"conclave/internal/tier"
)

// TestG13_MemberStorm_Both takes SEEDS, FIRST_SEED and SEED as TestStorm_Both does.
func TestG13_MemberStorm_Both(t *testing.T) {
	tier.Both(t)
	first, count := seeds(t, min(ordinarySeeds, 6), 2)
	var all ClubCounts
	for seed := first; seed < first+count; seed++ {
		seen, wrong := ClubTrial(t, uint64(seed))
		if len(wrong) > 0 {
			t.Errorf("seed %d:\n%v", seed, errors.Join(wrong[:min(len(wrong), 6)]...))
		}
		all = ClubCounts{all.Events + seen.Events, all.Resets + seen.Resets, all.Removals + seen.Removals}
	}
	t.Logf("%d seeds: %+v", count, all)
	if n := int(count); count >= 2 && (all.Events < 50*n || all.Resets < n || all.Removals < n) {
		t.Error("that is too little to say anything")
	}
}
