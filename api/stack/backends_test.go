package stack

import (
	"errors"
	"strings"
	"testing"

	"conclave/client"
	"conclave/internal/tier"
)

// TestStorm_Backends_Both takes SEEDS, FIRST_SEED and SEED as TestStorm_Both does.
func TestStorm_Backends_Both(t *testing.T) {
	tier.Both(t)
	first, count := seeds(t, min(ordinarySeeds, 4), 2)
	var written, joined, unknown, jobs int64
	for seed := first; seed < first+count; seed++ {
		rec, wrong := BackendTrial(t, uint64(seed))
		if len(wrong) > 0 {
			t.Errorf("seed %d:\n%v", seed, errors.Join(wrong[:min(len(wrong), 6)]...))
		}
		acknowledged, _, locks := rec.Counts()
		written, jobs = written+int64(acknowledged), jobs+int64(locks)
		for _, c := range rec.calls {
			if client.MayHaveApplied(c.err) {
				unknown++
			}
			if c.err == nil && strings.HasPrefix(c.user, "service") {
				joined++
			}
		}
	}
	t.Logf("%d seeds: %d writes acknowledged (%d of peers), %d unknown, %d jobs", count, written, joined, unknown, jobs)
	if count >= 2 && (written-joined < 10*count || joined < count || unknown == 0 || jobs < count) {
		t.Error("that is too little to say anything")
	}
}
