package client

import (
	"math"
	"math/bits"
	"slices"
	"time"
)

// maxGroup is how many locks of a Room are confirmed at the same moment. The servers answer such a group after a single
// round with the leader, and it is small enough not to delay other requests.
const maxGroup = 64

// lockGroups assigns the locks of a Room to groups. The Room's mu guards it.
type lockGroups struct {
	start time.Time // the periods of all groups count from here
	sizes []int
}

// lockGroup determines the moments at which a lock is confirmed.
type lockGroup struct {
	start time.Time
	index int
}

// join adds a lock to the first group that is not full. The caller must call leave when the lock has ended.
func (g *lockGroups) join(confirmed time.Time) *lockGroup {
	if len(g.sizes) == 0 {
		g.start = confirmed // a single lock waits for a whole period
	}
	index := slices.IndexFunc(g.sizes, func(size int) bool { return size < maxGroup })
	if index < 0 {
		index = len(g.sizes)
		g.sizes = append(g.sizes, 0)
	}
	g.sizes[index]++
	return &lockGroup{g.start, index}
}

func (g *lockGroups) leave(group *lockGroup) {
	g.sizes[group.index]--
	for len(g.sizes) > 0 && g.sizes[len(g.sizes)-1] == 0 {
		g.sizes = g.sizes[:len(g.sizes)-1]
	}
}

// pause returns the time from one confirmation to the group's next moment, which is at most a period. A nil group
// waits for the whole period.
func (g *lockGroup) pause(confirmed time.Time, period time.Duration) time.Duration {
	if g == nil {
		return period
	}
	// The reversed bits give 0, 1/2, 1/4, 3/4 and so on, which spreads any number of groups over the period.
	offset := period / (math.MaxUint8 + 1) * time.Duration(bits.Reverse8(uint8(g.index)))
	passed := (confirmed.Sub(g.start) - offset) % period
	if passed < 0 {
		return -passed
	}
	return period - passed
}
