package limit

import (
	"runtime"
	"sync/atomic"
	"time"
)

// A node is saturated for saturatedFor after lateProbes probes in a row have each waited lateAbove for a processor.
const (
	probeEvery   = 10 * time.Millisecond
	lateAbove    = 3 * time.Millisecond
	lateProbes   = 2
	saturatedFor = 500 * time.Millisecond
	overlapEvery = 250 * time.Millisecond // how often overlap is computed
)

// pressure tells whether the node lacks CPU time, whoever uses it. It measures the same delay as
// conclave_timer_delay_seconds, but that median of ten seconds follows too slowly for a burst of joins. It probes only
// while somebody asks, so an idle node stays idle.
type pressure struct {
	clock   func() time.Duration
	probing atomic.Bool
	until   atomic.Int64 // by clock

	measured atomic.Int64 // ns of work since measuredSince
	overlap  atomic.Int64 // see ofProcessors; in percent above 100

	// Whoever has set probing owns these.
	late          int // probes in a row
	measuredSince time.Duration
}

func (p *pressure) saturated() bool {
	now := p.clock()
	if !p.probing.Load() && p.probing.CompareAndSwap(false, true) {
		time.AfterFunc(probeEvery, func() {
			runtime.Gosched() // a timer's goroutine is served first, so it joins the queue of the others
			p.note(p.clock() - now - probeEvery)
			p.probing.Store(false)
		})
	}
	return int64(now) < p.until.Load()
}

func (p *pressure) note(late time.Duration) {
	if p.late++; late < lateAbove {
		p.late = 0
	}
	if p.late >= lateProbes {
		p.until.Store(int64(p.clock() + saturatedFor))
	}
	if passed := p.clock() - p.measuredSince; passed >= overlapEvery {
		available := int64(passed) * int64(runtime.GOMAXPROCS(0))
		p.overlap.Store(max(0, 100*p.measured.Swap(0)/available-100))
		p.measuredSince += passed
	}
}

// ofProcessors turns what a Stopwatch has measured into processor time. On a saturated node, goroutines also wait for a
// processor or a mutex in the middle of their work. All measurements then add up to more time than the processors had,
// and are reduced in that proportion.
func (p *pressure) ofProcessors(took time.Duration) time.Duration {
	p.measured.Add(int64(took))
	return took * 100 / time.Duration(100+p.overlap.Load())
}
