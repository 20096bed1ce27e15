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

// timePrefix reports the median duration of a read of a prefix after a write. Go's transactions read from the servers,
// so they are left out.
func (m *membership) timePrefix(ctx context.Context, c call, ok fields) error {
	took := make([]time.Duration, c.Count)
	for i := range took {
		if _, err := m.Put(ctx, c.Key, i); err != nil {
			return err
		}
		begun := time.Now()
		m.mirror.Entries(c.Prefix)
		took[i] = time.Since(begun)
	}
	slices.Sort(took)
	ok["read_ns"] = took[len(took)/2].Nanoseconds()
	return nil
}

func liveHeap() uint64 {
	runtime.GC()
	runtime.GC() // sync.Pool keeps its items for one more collection
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc
}
