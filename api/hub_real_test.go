package api

import (
	"runtime"
	"testing"
)

// inUse is the memory that the process has in heap and stacks.
func inUse() uint64 {
	runtime.GC()
	runtime.GC() // what pools hold goes with the second
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapInuse + m.StackInuse
}

func TestG12_AnIdleWatcherCostsLittle(t *testing.T) {
	useRealSockets(t)
	const watchers, limit = 1_000, 30 << 10
	s := newSocketServer(t, Config{})
	holder := s.join("idle", "")
	rawSocket(t, s, "idle", `{"id":1,"do":"hello","v":1,"observe":true,"watch":[{}]}`)
	before, goroutines := inUse(), runtime.NumGoroutine()
	for range watchers {
		rawSocket(t, s, "idle", `{"id":1,"do":"hello","v":1,"observe":true,"watch":[{}]}`)
	}
	holder.must(nil, "put", `"key":"k","value":1`) // everybody has been woken once
	waitFor(t, "the writers to rest", func() bool { return runtime.NumGoroutine() <= goroutines+watchers })
	each := int(inUse()-before) / watchers
	t.Logf("%d bytes and %.2f goroutines a watcher, the test's side of the connection included",
		each, float64(runtime.NumGoroutine()-goroutines)/watchers)
	if each > limit {
		t.Errorf("an idle watcher costs %d bytes, more than %d", each, limit)
	}
}
