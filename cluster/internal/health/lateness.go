package health

import (
	"slices"
	"sync"
	"time"
)

const (
	// SlowAbove is the lateness above which a machine counts as slow.
	SlowAbove = 30 * time.Millisecond

	// LateInterval is the time between two samples. It is out of step with the 100 ms in which Linux deals out the CPU
	// quota of a container.
	LateInterval = 230 * time.Millisecond
	// The lateness is the median of the last ten seconds, so that a single pause does not count.
	lateSamples = 43

	// A node that was too slow to lead is not chosen for so long. If leading is too much for every machine, the role
	// would otherwise go round for ever.
	tooSlowFor = 10 * time.Minute
	// A successor's timers must be so many times more punctual than the leader's.
	fasterBy = 4
)

// Lateness holds how late a node's timers fire. That shows a node that is starved of CPU time: it still responds to
// every heartbeat, but all writes wait for it if it leads. The zero value is ready for concurrent use.
type Lateness struct {
	mu      sync.Mutex
	samples [lateSamples]time.Duration
	next    int
	led     time.Duration // the lateness for which the node last gave up leadership
	leftAt  time.Time
}

// Add records a sample.
func (m *Lateness) Add(late time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.samples[m.next], m.next = late, (m.next+1)%lateSamples
}

// Get returns the present lateness, and the one that is to be expected if the node leads.
func (m *Lateness) Get(now time.Time) (late, asLeader time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	samples := m.samples
	slices.Sort(samples[:])
	if late = samples[lateSamples/2]; now.Sub(m.leftAt) < tooSlowFor {
		return late, max(late, m.led)
	}
	return late, late
}

// Yield records that the node gives up leadership because of its lateness.
func (m *Lateness) Yield(now time.Time, late time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.led, m.leftAt = late, now
}
