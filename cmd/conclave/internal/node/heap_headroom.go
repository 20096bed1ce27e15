package node

import (
	"cmp"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"
)

// By default, Go collects garbage whenever the heap has doubled. A busy node with few rooms would do so many times a
// second, and a full one would need twice its data. So a small heap may grow by up to maxHeadroom, and a large one only
// by largeHeadroom or minGCPercent, whichever is more. The bound in docs/sizing.md rests on these numbers.
const (
	maxHeadroom   = 48 << 20
	largeHeadroom = 128 << 20
	maxGCPercent  = 400
	minGCPercent  = 33
)

// gcPercent returns the value of GOGC for a live heap, on a machine with so much usable memory (0 if unknown).
func gcPercent(live, usable int) int {
	usable = cmp.Or(usable, math.MaxInt)
	onePercent := max(live/100, 1)
	small := min(maxHeadroom, usable/32) / onePercent
	large := min(largeHeadroom, usable/8) / onePercent
	return min(max(small, min(large, 100), minGCPercent), maxGCPercent)
}

// keepHeadroom applies gcPercent after each collection, unless the operator has set GOGC.
var keepHeadroom = sync.OnceFunc(func() {
	if os.Getenv("GOGC") == "" {
		adjustGC(usableMemory())
	}
})

func adjustGC(usable int) {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/gogc:percent"}}
	metrics.Read(live)
	if want := gcPercent(int(live[0].Value.Uint64()), usable); want != int(live[1].Value.Uint64()) {
		debug.SetGCPercent(want)
	}
	small, collected := live[0].Value.Uint64() < largeHeadroom, time.Now()
	runtime.AddCleanup(new(*byte), func(usable int) { // the next collection frees it
		if small && time.Since(collected) > 15*time.Second {
			debug.FreeOSMemory() // an idle node needs no headroom, but Go would keep it resident
		}
		adjustGC(usable)
	}, usable)
}
