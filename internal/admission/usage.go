package admission

import (
	"hash/maphash"
	"time"
)

const (
	// A room's weight is the factor by which it has lately written less than the average room, from 1 to maxWeight.
	maxWeight   = 6
	quietWeight = 2 // from which a room counts as quiet

	halveEvery = 4 * time.Second
	// maxRooms bounds the table to a few megabytes. Further rooms have the weight 1.
	maxRooms = 1 << 17
)

var roomSeed = maphash.MakeSeed()

// usage counts the recent writes of each room.
type usage struct {
	writes   map[uint64]int // by the hash of the room's name; never 0
	total    int
	halvedAt time.Time
}

// add counts a write, and returns its room's weight.
func (u *usage) add(now time.Time, room string) float64 {
	if now.Sub(u.halvedAt) >= halveEvery {
		u.halve(now)
	}
	key := maphash.String(roomSeed, room)
	writes := u.writes[key] + 1
	if writes == 1 && len(u.writes) >= maxRooms {
		return 1
	}
	u.writes[key] = writes
	u.total++
	average := float64(u.total) / float64(len(u.writes))
	return min(max(average/float64(writes), 1), maxWeight)
}

func (u *usage) halve(now time.Time) {
	halved := usage{writes: make(map[uint64]int, len(u.writes)), halvedAt: now}
	for key, writes := range u.writes {
		if writes > 1 {
			halved.writes[key] = writes / 2
			halved.total += writes / 2
		}
	}
	*u = halved
}
