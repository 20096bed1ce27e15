package metrics

import (
	"slices"
	"sync"
	"time"

	"conclave/client/wire"
)

// A node keeps one point a minute for an hour. It asks the other nodes for theirs at most once in GatherEvery, however
// many callers look.
const (
	PointEvery  = time.Minute
	pointsKept  = 60
	GatherEvery = 5 * time.Second
)

// shortestSpan is the least time that the newest point covers. The rate of a shorter one would jump.
const shortestSpan = 10 * time.Second

// chartLog has the points of this node. Any goroutine may use it.
type chartLog struct {
	mu           sync.Mutex
	points       []wire.Point // oldest first
	before, last Reading      // from which the newest point was made
}

// Add ends a minute with a reading.
func (l *chartLog) Add(r Reading) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.last.At.IsZero() {
		l.points = append(l.points[max(0, len(l.points)+1-pointsKept):], r.since(l.last))
	}
	l.before, l.last = l.last, r
}

// UpTo returns the points, and after them one for the minute that has begun.
func (l *chartLog) UpTo(now Reading) []wire.Point {
	l.mu.Lock()
	defer l.mu.Unlock()
	from := l.last
	if now.At.Sub(from.At) < shortestSpan && !l.before.At.IsZero() {
		from = l.before
	}
	return append(slices.Clone(l.points), now.since(from))
}

// OldRev returns a revision that the node had at least a minute ago, or 0.
func (l *chartLog) OldRev() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.before.rev
}
