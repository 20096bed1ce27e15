package watch

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// An update of the counts costs a system call for each follower, which is most of what a large poll costs. Waking
// thousands of followers at once would also make every other room wait behind them. So a round gives each follower
// countTimeEach, and takes at most maxRoundTime.
const (
	countTimeEach  = 2 * time.Millisecond
	maxRoundTime   = time.Second
	minCountPeriod = 100 * time.Millisecond // from the start of one round to the next
	countStep      = 5 * time.Millisecond   // between two batches of a round
	firstCounted   = 32                     // followers that a round wakes at once
)

// countRound spreads one update of the counts evenly over time. Followers keep their order from round to round, so
// each gets its updates at regular intervals.
type countRound struct {
	begun  time.Time
	length time.Duration
	size   int
	left   []*follower
}

func newCountRound(at time.Time, followers map[*follower]struct{}) countRound {
	byAge := func(a, b *follower) int { return cmp.Compare(a.number, b.number) }
	return countRound{
		begun: at, length: min(time.Duration(len(followers))*countTimeEach, maxRoundTime), size: len(followers),
		left: slices.SortedFunc(maps.Keys(followers), byAge),
	}
}

// due removes and returns the followers whose turn has come.
func (r *countRound) due(at time.Time) []*follower {
	later := 0
	if remaining := r.length - at.Sub(r.begun); remaining > 0 {
		later = max(0, int(time.Duration(r.size)*remaining/r.length)-firstCounted)
	}
	due := r.left[:len(r.left)-later]
	if r.left = r.left[len(due):]; later == 0 {
		r.left = nil // or it would keep closed sockets in memory
	}
	return due
}
