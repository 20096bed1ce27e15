package web

import (
	"iter"
	"slices"
	"sync"
	"time"
)

const (
	maxIdleRunners = 1024
	// Runners that nobody has needed for this long are stopped.
	shrinkEvery = 10 * time.Second
)

// runner is a coroutine that runs one job after another. Switching to it bypasses the scheduler, and it keeps its stack.
type runner struct {
	next  func() (struct{}, bool)
	stop  func()
	yield func(struct{}) bool
	job   func() // nil between jobs
}

func newRunner() *runner {
	r := new(runner)
	r.next, r.stop = iter.Pull(func(yield func(struct{}) bool) {
		r.yield = yield
		for more := true; more; more = yield(struct{}{}) {
			r.job()
			r.job = nil
		}
	})
	return r
}

// run runs a job until it returns or calls suspend, and reports whether it has returned.
func (r *runner) run(job func()) (done bool) {
	r.job = job
	r.next()
	return r.job == nil
}

// suspend makes run return. The job calls it at most once, and continues when resume is called.
func (r *runner) suspend() { r.yield(struct{}{}) }

// resume runs the rest of a suspended job.
func (r *runner) resume() { r.next() }

// runnerPool keeps idle runners. The zero value is ready for use.
type runnerPool struct {
	mu     sync.Mutex
	idle   []*runner   // the most recently used one is last
	unused int         // so many of the first ones have been idle since the timer was set
	timer  *time.Timer // nil while none is idle
	closed bool
}

func (p *runnerPool) take() *runner {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := len(p.idle) - 1
	if n < 0 {
		return newRunner()
	}
	r := p.idle[n]
	p.idle[n] = nil
	p.idle, p.unused = p.idle[:n], min(p.unused, n)
	return r
}

// give takes back a runner whose job has returned.
func (p *runnerPool) give(r *runner) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || len(p.idle) == maxIdleRunners {
		r.stop()
		return
	}
	p.idle = append(p.idle, r)
	if p.timer == nil {
		p.timer = time.AfterFunc(shrinkEvery, p.shrink)
	}
}

// shrink stops the runners that have been idle since it last ran.
func (p *runnerPool) shrink() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopFirst(p.unused)
	p.unused = len(p.idle)
	if p.unused == 0 {
		p.timer = nil
		return
	}
	p.timer.Reset(shrinkEvery)
}

// close stops all idle runners, and from now on those that are given back.
func (p *runnerPool) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopFirst(len(p.idle))
	p.closed, p.unused = true, 0
	if p.timer != nil {
		p.timer.Stop()
	}
}

func (p *runnerPool) stopFirst(n int) {
	for _, r := range p.idle[:n] {
		r.stop()
	}
	p.idle = slices.Delete(p.idle, 0, n)
}
