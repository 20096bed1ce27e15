package limit

import (
	"sync"
	"time"
)

// A node counts as overloaded once it has kept dropping connections or refusing writes for overloadedAfter, which is
// longer than the failover of a healthy cluster takes. The overload ends when it has not done so for the same time.
const overloadedAfter = 10 * time.Second

// overload is the latest period in which a node has shed one kind of load.
type overload struct {
	mu          sync.Mutex
	first, last time.Time
}

// note records a drop, which extends the latest period or starts a new one.
func (o *overload) note(now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if now.Sub(o.last) > overloadedAfter {
		o.first = now
	}
	o.last = now
}

func (o *overload) lasts() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.last.Sub(o.first) >= overloadedAfter && time.Since(o.last) <= overloadedAfter
}

func (o *overload) isRecent() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return time.Since(o.last) < calmFor
}

// Overloaded reports whether the node keeps dropping connections for lack of time.
func (s *Limits) Overloaded() bool { return s.overload.lasts() }
