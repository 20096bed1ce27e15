package node

import (
	"runtime"
	"runtime/metrics"
	"testing"
	"time"
)

func TestGCPercent_OnlyASmallHeapGetsHeadroom(t *testing.T) {
	for _, test := range []struct{ liveMiB, usableMiB, want int }{
		{0, 0, 400},
		{4, 8192, 400},
		{24, 8192, 200},
		{24, 0, 200},
		{48, 8192, 100},
		{128, 8192, 100},
		{256, 8192, 50},
		{1024, 8192, 33},
		{128, 512, 50},
		{4, 256, 200},
		{24, 256, 100},
	} {
		if got := gcPercent(test.liveMiB<<20, test.usableMiB<<20); got != test.want {
			t.Errorf("%+v: got %d", test, got)
		}
	}
}

func TestAdjustGC_FollowsTheLiveHeap(t *testing.T) {
	await := func(headroom bool) {
		t.Helper()
		percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		for range 1000 {
			runtime.GC()
			time.Sleep(time.Millisecond)
			if metrics.Read(percent); (percent[0].Value.Uint64() > 100) == headroom {
				return
			}
		}
		t.Fatalf("GOGC stays at %d", percent[0].Value.Uint64())
	}
	adjustGC(0)
	await(true)
	rooms := make([]byte, maxHeadroom)
	await(false)
	runtime.KeepAlive(rooms)
	await(true)
}
