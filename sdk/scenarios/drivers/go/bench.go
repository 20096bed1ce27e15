package main

import (
	"context"
	"runtime"
	"slices"
	"time"
)

// timeWrites makes one write after the other, and returns the median of their durations.
func (m *membership) timeWrites(ctx context.Context, c call) (time.Duration, error) {
	took := make([]time.Duration, c.Count)
	for i := range took {
		begun := time.Now()
		if _, err := m.Put(ctx, c.Key, i); err != nil {
			return 0, err
		}
		took[i] = time.Since(begun)
	}
	slices.Sort(took)
	return took[len(took)/2], nil
}

func liveHeap() uint64 {
	runtime.GC()
	runtime.GC() // sync.Pool keeps its items for one more collection
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc
}
