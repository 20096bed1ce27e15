package stack

import (
	"errors"
	"testing"

	"conclave/internal/tier"
)

// TestG17_Storm_Both takes SEEDS, FIRST_SEED and SEED as TestStorm_Both does.
func TestG17_Storm_Both(t *testing.T) {
	tier.Both(t)
	runLedgerStorms(t, TransferTrial, "applied", "no session", "fenced off", "stale fence", "ended rooms", "audits")
}

func TestG9_Storm_Both(t *testing.T) {
	tier.Both(t)
	runLedgerStorms(t, LateCopyTrial, "applied", "failed condition", "ended rooms", "abandoned")
}

func runLedgerStorms(t *testing.T, trial func(*testing.T, uint64) (map[string]int, []error), wanted ...string) {
	t.Helper()
	first, count := seeds(t, min(ordinarySeeds, 4), 2)
	total := map[string]int{}
	for seed := first; seed < first+count; seed++ {
		seen, wrong := trial(t, uint64(seed))
		if len(wrong) > 0 {
			t.Errorf("seed %d:\n%v", seed, errors.Join(wrong[:min(len(wrong), 6)]...))
		}
		for what, n := range seen {
			total[what] += n
		}
	}
	t.Logf("%d seeds: %v", count, total)
	for _, what := range wanted {
		if count >= 4 && total[what] == 0 {
			t.Errorf("no storm had %q", what)
		}
	}
}
