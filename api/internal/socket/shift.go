package socket

import (
	"sync"
	"sync/atomic"

	"conclave/api/internal/limit"
)

// shiftWriters is how many writers share a goroutine. With short answers they take about busyTime together.
const shiftWriters = 16

// runner is a writer, as a shift sees it. run may block for long.
type runner interface{ run() }

// shifts runs writers that start at about the same time, as after a log entry, one after the other. A goroutine for
// each would cost a tenth of the time of a fan-out. No writer waits for more to come, or for one that blocks. The zero
// value is ready.
type shifts struct {
	mu   sync.Mutex
	open *shift // its goroutine has not begun yet; nil if there is none
}

type shift struct {
	writers [shiftWriters]runner
	count   int32 // of the writers; fixed when the shift begins
	taken   atomic.Int32
}

// Start runs a writer on another goroutine.
func (t *shifts) Start(w runner) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.open == nil || t.open.count == shiftWriters {
		t.open = new(shift)
		go t.begin(t.open)
	}
	t.open.writers[t.open.count] = w
	t.open.count++
}

func (t *shifts) begin(s *shift) {
	t.mu.Lock()
	if t.open == s {
		t.open = nil
	}
	t.mu.Unlock()
	s.work()
}

// work runs the writers that nobody has taken yet. First it starts a goroutine that does the same. That one gets a
// processor when one is free, for instance because a writer blocks. Otherwise it finds nothing left to do.
func (s *shift) work() {
	next := s.taken.Add(1)
	if next < s.count {
		go s.work()
	}
	for ; next <= s.count; next = s.taken.Add(1) {
		w := s.writers[next-1]
		s.writers[next-1] = nil // or a writer that blocks would keep closed sockets in memory
		limit.GrowStack(0)
		w.run()
	}
}
