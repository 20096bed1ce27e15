package health

import (
	"slices"
	"time"
)

const (
	// electionMemory is for how many timeouts an election that a node has caused makes it more careful.
	electionMemory = 600
	maxStrikes     = 2
)

// elections holds the times of the recent elections that a node has caused.
type elections []time.Time

func (e *elections) count(now time.Time, timeout time.Duration) int {
	*e = slices.DeleteFunc(*e, func(at time.Time) bool { return now.Sub(at) > electionMemory*timeout })
	return len(*e)
}

// Silence decides how long a follower's leader may be silent. The zero value is ready for use by one goroutine.
//
// Each election in a silent leader's place doubles the limits of the voters that took part. After maxStrikes, a voter
// leaves silent leaders to Raft. An election takes two of three voters, so they hold at most three needless ones within
// electionMemory.
type Silence struct {
	strikes elections
	struck  uint64 // the term that the latest of them ended
}

// Strike records that this node has helped to end a term. Each term counts once.
func (s *Silence) Strike(now time.Time, term uint64) {
	if term > s.struck {
		s.strikes, s.struck = append(s.strikes, now), term
	}
}

// Limits returns after how long without a request the follower asks the leader, and how long it waits for the response.
// trip is the round trip between them. If ok is false, the follower does neither.
func (s *Silence) Limits(now time.Time, timeout, trip time.Duration) (quiet, wait time.Duration, ok bool) {
	strikes := s.strikes.count(now, timeout)
	return timeout/5<<strikes + trip, timeout*3/20<<strikes + 2*trip, strikes < maxStrikes
}
