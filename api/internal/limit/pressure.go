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
	used    func() time.Duration // see processTime; may be nil
	probing atomic.Bool
	until   atomic.Int64 // by clock

	measured atomic.Int64 // ns of work since measuredSince
	overlap  atomic.Int64 // see ofProcessors; in percent above 100

	probe atomic.Pointer[probe] // the one that has not run yet
	pause atomic.Pointer[pause] // the last that a probe has found

	// Whoever has set probing owns these.
	late          int // probes in a row
	strain        strain
	measuredSince time.Duration
	usedBefore    time.Duration // at measuredSince
}

// probe has the time at which a probe is due, and the CPU time of the process when it was planned.
type probe struct{ due, used time.Duration }

// pause is a time in which the process wanted to run, and did not.
type pause struct{ end, length time.Duration }

func (p *pressure) cpuTime() time.Duration {
	if p.used == nil {
		return 0
	}
	return p.used()
}

// paused returns for how much of the pending probe's delay the process has used no CPU.
func (p *pressure) paused(now time.Duration) time.Duration {
	pending := p.probe.Load()
	if pending == nil || pending.used == 0 || now-pending.due < lateAbove {
		return 0
	}
	return max(0, now-pending.due-(p.cpuTime()-pending.used))
}

func (p *pressure) saturated() bool {
	now := p.clock()
	if !p.probing.Load() && p.probing.CompareAndSwap(false, true) {
		p.probe.Store(&probe{now + probeEvery, p.cpuTime()})
		time.AfterFunc(probeEvery, func() {
			runtime.Gosched() // a timer's goroutine is served first, so it joins the queue of the others
			p.note(p.clock() - now - probeEvery)
			p.probing.Store(false)
		})
	}
	return int64(now) < p.until.Load()
}

func (p *pressure) note(late time.Duration) {
	if length := p.paused(p.clock()); length > 0 {
		p.pause.Store(&pause{p.clock(), length})
	}
	p.probe.Store(nil)
	p.strain.note(p.clock(), late)
	if p.late++; late < lateAbove {
		p.late = 0
	}
	if p.late >= lateProbes {
		p.until.Store(int64(p.clock() + saturatedFor))
	}
	if passed := p.clock() - p.measuredSince; passed >= overlapEvery {
		available := int64(passed) * int64(runtime.GOMAXPROCS(0))
		if used := p.cpuTime(); used > 0 {
			available, p.usedBefore = min(available, int64(max(used-p.usedBefore, probeEvery))), used
		}
		p.overlap.Store(max(0, 100*p.measured.Swap(0)/available-100))
		p.measuredSince += passed
	}
}

// ofProcessors turns what a Stopwatch has measured into processor time. On a saturated node, goroutines also wait for a
// processor or a mutex in the middle of their work. All measurements then add up to more time than the process had,
// and are reduced in that proportion.
func (p *pressure) ofProcessors(took time.Duration) time.Duration {
	took = p.withoutPause(took)
	p.measured.Add(int64(took))
	return p.withoutOverlap(took)
}

// scale is ofProcessors for a measurement that has been counted already.
func (p *pressure) scale(took time.Duration) time.Duration {
	return p.withoutOverlap(p.withoutPause(took))
}

func (p *pressure) withoutOverlap(took time.Duration) time.Duration {
	return took * 100 / time.Duration(100+p.overlap.Load())
}

// withoutPause removes a pause of the process from a measurement that has just ended, if that can contain it.
func (p *pressure) withoutPause(took time.Duration) time.Duration {
	if took < lateAbove {
		return took
	}
	now := p.clock()
	length := p.paused(now)
	if last := p.pause.Load(); last != nil && now-last.end+last.length <= took {
		length = max(length, last.length)
	}
	if length > took {
		return took
	}
	return took - length
}
