package health

import (
	"sync"
	"time"
)

// abstainFor is for how many timeouts a node whose entries were stuck leaves elections to the others. It stands again
// afterwards, because it may be the only one that can win.
const abstainFor = 6

// Sickness holds how long a leader has had its condition. The zero value is ready for concurrent use.
//
// A stall ends only with a commit. A stalled leader has the longest log, so on a lossy network it would otherwise lose
// its term, win the next one and begin to count again, without ever handing over.
type Sickness struct {
	mu     sync.Mutex
	term   uint64
	was    Condition
	lasted time.Duration

	commit    uint64
	stalled   time.Duration // in all terms since that commit
	stalledAt time.Time     // the latest such check at which the others could have done without it
}

// Check is one look of a leader at itself.
type Check struct {
	Now          time.Time
	Step         time.Duration // between two checks. Time counts in steps, so that a pause of the process adds nothing
	Term, Commit uint64
	Has          Condition
	Needed       bool // see Verdicts.Needs
}

// Observe returns how long the leader has had its condition, and whether that is new in this term.
func (s *Sickness) Observe(c Check) (lasted time.Duration, changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lasted += c.Step
	if changed = c.Term != s.term || c.Has != s.was; changed {
		s.term, s.was, s.lasted = c.Term, c.Has, 0
	}
	if c.Commit != s.commit {
		s.commit, s.stalled, s.stalledAt = c.Commit, 0, time.Time{}
	}
	if c.Has != Stalled {
		return s.lasted, changed
	}
	lasted = s.stalled
	if s.stalled += c.Step; !c.Needed {
		s.stalledAt = c.Now
	}
	return lasted, changed
}

// Tried records an attempt to hand over. The next one has to wait again.
func (s *Sickness) Tried() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lasted, s.stalled = 0, 0
}

// Abstains reports whether the node should not stand for election.
func (s *Sickness) Abstains(now time.Time, timeout time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.stalledAt.IsZero() && now.Sub(s.stalledAt) < abstainFor*timeout
}
