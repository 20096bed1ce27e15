package admission

import (
	"hash/maphash"
	"time"
)

const (
	// A room's weight is the factor by which it has lately written less than the average room of its tenant, from 1 to
	// maxWeight.
	maxWeight   = 6
	quietWeight = 2 // from which a room counts as quiet

	halveEvery = 4 * time.Second
	// maxRooms bounds the tables of all tenants to a few megabytes. Further rooms have the weight 1.
	maxRooms = 1 << 17
)

var roomSeed = maphash.MakeSeed()

// usage counts the recent writes of each tenant, and of each of its rooms.
type usage struct {
	tenants  map[string]*tenant
	total    int // of the tenants' writes
	busiest  int // the most writes of one tenant
	rooms    int // in the tables of all tenants
	halvedAt time.Time
}

// tenant is the rooms under one policy.
type tenant struct {
	writes int // that any node has admitted

	rooms      map[uint64]int // attempted writes by the hash of the room's name; never 0, and empty without an overload
	roomWrites int            // their sum

	quietRooms allowance
	// The refused writes of busy and of quiet rooms have been told to return up to these times.
	busyReturn, quietReturn time.Time
}

func (u *usage) tenant(now time.Time, name string) *tenant {
	if passed := now.Sub(u.halvedAt); passed >= halveEvery {
		u.halve(now, int(min(passed/halveEvery, 62)))
	}
	t := u.tenants[name]
	if t == nil {
		t = new(tenant)
		u.tenants[name] = t
	}
	return t
}

func (u *usage) addWrites(t *tenant, writes int) {
	t.writes += writes
	u.total += writes
	u.busiest = max(u.busiest, t.writes)
}

// quietness is 0 for the busiest tenant, and nearly 1 for one that has written much less. A comparison with the average
// would make a tenant look busy beside many idle ones.
func (u *usage) quietness(t *tenant) float64 {
	return 1 - float64(t.writes+1)/float64(u.busiest+1)
}

// rivals returns among how many tenants like the busiest the node's rate is divided.
func (u *usage) rivals() float64 { return float64(u.total+1) / float64(u.busiest+1) }

// addRoomWrite counts a write, and returns its room's weight.
func (u *usage) addRoomWrite(t *tenant, room string) float64 {
	key := maphash.String(roomSeed, room)
	writes := t.rooms[key] + 1
	if writes == 1 {
		if u.rooms >= maxRooms {
			return 1
		}
		u.rooms++
	}
	if t.rooms == nil {
		t.rooms = map[uint64]int{}
	}
	t.rooms[key] = writes
	t.roomWrites++
	average := float64(t.roomWrites) / float64(len(t.rooms))
	return min(max(average/float64(writes), 1), maxWeight)
}

// halve halves all counts so many times, and forgets the tenants of which nothing is left.
func (u *usage) halve(now time.Time, times int) {
	halved := usage{tenants: make(map[string]*tenant, len(u.tenants)), halvedAt: now}
	for name, t := range u.tenants {
		writes, rooms := t.writes>>times, t.rooms
		t.writes, t.rooms, t.roomWrites = 0, make(map[uint64]int, len(rooms)), 0
		halved.addWrites(t, writes)
		for key, writes := range rooms {
			if writes >>= times; writes > 0 {
				t.rooms[key] = writes
				t.roomWrites += writes
			}
		}
		halved.rooms += len(t.rooms)
		if t.writes > 0 || len(t.rooms) > 0 || t.busyReturn.After(now) || t.quietReturn.After(now) {
			halved.tenants[name] = t
		}
	}
	*u = halved
}

// allowance lets the writes of quiet tenants, or of a tenant's quiet rooms, pass a full queue at half of some rate. It
// is used up until a time.
type allowance struct{ until time.Time }

// take admits a write unless the allowance is used up for the next burst.
func (a *allowance) take(now time.Time, rate float64, burst time.Duration) bool {
	ahead := max(a.until.Sub(now), 0)
	if ahead >= burst {
		return false
	}
	a.until = now.Add(ahead + halfRateGap(rate))
	return true
}

// halfRateGap returns the time between two writes at half of a rate.
func halfRateGap(rate float64) time.Duration { return time.Duration(float64(2*time.Second) / rate) }

func scale(d time.Duration, factor float64) time.Duration { return time.Duration(factor * float64(d)) }
