package stack

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"conclave/cluster/sim"
	"conclave/internal/tier"
)

// TestStorm_Both runs a few storms. SEEDS=n runs n, and FIRST_SEED=m begins with seed m. SEED=n runs that one, and
// with FAULTS=2,5 only these faults of its schedule.
func TestStorm_Both(t *testing.T) {
	tier.Both(t)
	tier.RaceSample(t)
	first, count := seeds(t, ordinarySeeds, 10)
	var next, acknowledged, copies, locks, merged, shared atomic.Int64
	t.Run("seeds", func(t *testing.T) {
		for core := range runtime.GOMAXPROCS(0) {
			t.Run(fmt.Sprint("core ", core), func(t *testing.T) {
				t.Parallel()
				for i := next.Add(1) - 1; i < count; i = next.Add(1) - 1 {
					rec := runSeed(t, uint64(first+i))
					m, s := rec.FanOut()
					merged.Add(int64(m))
					shared.Add(int64(s))
					a, c, l := rec.Counts()
					acknowledged.Add(int64(a))
					copies.Add(int64(c))
					locks.Add(int64(l))
				}
			})
		}
	})
	t.Logf("%d seeds: %d calls acknowledged, %d copies compared, %d locks held, %d merged deltas, %d shared frames",
		count, acknowledged.Load(), copies.Load(), locks.Load(), merged.Load(), shared.Load())
	if count >= 10 && (acknowledged.Load() < 10*count || copies.Load() < 100*count || locks.Load() < count ||
		merged.Load() < 2*count || shared.Load() < count/2) {
		t.Error("that is too little to say anything")
	}
}

func runSeed(t *testing.T, seed uint64) *Record {
	s, opts := Storm(seed)
	if only := os.Getenv("FAULTS"); only != "" {
		s.Schedule = slices.DeleteFunc(s.Schedule, func(f sim.Fault) bool {
			return !slices.Contains(strings.Split(only, ","), strconv.Itoa(f.N))
		})
	}
	rec, wrong := Trial(t, s, opts)
	if len(wrong) > 0 {
		t.Errorf("seed %d:\n%v\n%v", seed, errors.Join(wrong[:min(len(wrong), 6)]...), s.Schedule)
		shorter := s.Shrink(12, func(s sim.Storm) bool {
			_, wrong := Trial(t, s, opts)
			return len(wrong) > 0
		})
		if len(shorter) < len(s.Schedule) {
			t.Logf("it also fails with only:\n%v", shorter)
		}
	}
	return rec
}

func number(t *testing.T, variable string, otherwise int64) int64 {
	text := os.Getenv(variable)
	if text == "" {
		return otherwise
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", variable, err)
	}
	return n
}
