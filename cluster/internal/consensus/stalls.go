package consensus

import (
	"slices"
	"time"
)

// stallWindow is for how many timeouts a stall counts.
const stallWindow = 5

// stalls holds the recent slow writes. A volume that is throttled in bursts completes most writes quickly, so their
// median looks fine even if it is blocked nearly all the time. With a timeout of zero, nothing is recorded.
type stalls struct {
	timeout time.Duration
	recent  []stall

	since, until time.Time // of the latest series of stalls
}

type stall struct {
	ended time.Time
	took  time.Duration // at most a timeout: a longer write counts as hanging while it lasts
}

func (s *stalls) add(now time.Time, took time.Duration) {
	s.extend(now, took)
	if took = min(took, s.timeout); took > s.timeout/10 {
		s.forget(now)
		s.recent = append(s.recent, stall{now, took})
	}
}

// extend adds a write that has taken so long until now to the series, if it is slow. After two timeouts without a
// slow write, a new series begins.
func (s *stalls) extend(now time.Time, took time.Duration) {
	if took <= s.timeout/10 {
		return
	}
	if began := now.Add(-took); began.Sub(s.until) > 2*s.timeout {
		s.since = began
	}
	s.until = now
}

func (s *stalls) forget(now time.Time) {
	s.recent = slices.DeleteFunc(s.recent, func(old stall) bool { return now.Sub(old.ended) > stallWindow*s.timeout })
}

// wait returns the mean length of the stall that was in progress at a random moment of the window. It leaves out the
// longest, so that a single one does not count.
func (s *stalls) wait(now time.Time) time.Duration {
	s.forget(now)
	var sum, most time.Duration
	for _, one := range s.recent {
		weighted := time.Duration(float64(one.took) * float64(one.took) / float64(stallWindow*s.timeout))
		sum, most = sum+weighted, max(most, weighted)
	}
	return sum - most
}
