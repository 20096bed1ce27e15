package stack

import (
	"errors"
	"testing"

	"conclave/internal/tier"
)

// TestG7_PrefixStorm_Both takes SEEDS, FIRST_SEED and SEED as TestStorm_Both does.
func TestG7_PrefixStorm_Both(t *testing.T) {
	tier.Both(t)
	first, count := seeds(t, min(ordinarySeeds, 6), 2)
	var all TenantCounts
	for seed := first; seed < first+count; seed++ {
		seen, wrong := TenantTrial(t, uint64(seed))
		if len(wrong) > 0 {
			t.Errorf("seed %d:\n%v", seed, errors.Join(wrong[:min(len(wrong), 6)]...))
		}
		all = TenantCounts{all.Frames + seen.Frames, all.Resets + seen.Resets, all.InferredEnds + seen.InferredEnds}
	}
	t.Logf("%d seeds: %+v", count, all)
	if count >= 2 && (all.Frames < 10*int(count) || all.Resets < int(count) || all.InferredEnds == 0) {
		t.Error("that is too little to say anything")
	}
}

// seeds returns the seeds that the environment asks for. Otherwise there are usual ones, or short ones with -short.
func seeds(t *testing.T, usual, short int64) (first, count int64) {
	first, count = number(t, "FIRST_SEED", 1), number(t, "SEEDS", usual)
	if testing.Short() {
		count = min(count, short)
	}
	if seed := number(t, "SEED", 0); seed > 0 {
		return seed, 1
	}
	return first, count
}
