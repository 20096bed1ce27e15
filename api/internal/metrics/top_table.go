package metrics

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"conclave/client/wire"
)

// A node counts the writes of its clients in slots of ten seconds, and keeps those of the last minute.
const (
	loadSlot  = 10 * time.Second
	loadSlots = 6
)

// A tally of a slot that has maxTally names keeps only the MaxTop heaviest by each figure. So the figures of light
// callers may be too low, and memory is bounded however many there are. Labels of metrics would have no bound, because
// clients choose the names.
const (
	maxTally = 2048
	MaxTop   = 100
)

// loadFigures are the figures by which loads are sorted.
var loadFigures = map[string]func(*wire.Load) int64{
	"writes":  func(l *wire.Load) int64 { return l.Writes },
	"bytes":   func(l *wire.Load) int64 { return l.Bytes },
	"sockets": func(l *wire.Load) int64 { return l.Sockets },
}

// tally has loads by their ids.
type tally map[string]*wire.Load

// idOf tells apart the users of different signing keys.
func idOf(l *wire.Load) string {
	if l.Key == "" {
		return l.Name
	}
	return l.Name + "\x00" + l.Key
}

func (t tally) add(name, key string, more wire.Load) {
	more.Name, more.Key = name, key
	id := idOf(&more)
	sum := t[id]
	if sum == nil {
		sum = &wire.Load{Name: name, Key: key}
		t[id] = sum
	}
	sum.Writes, sum.Bytes, sum.Sockets = sum.Writes+more.Writes, sum.Bytes+more.Bytes, sum.Sockets+more.Sockets
}

// Heaviest returns the n loads with the greatest figure.
func (t tally) Heaviest(figure string, n int) []wire.Load {
	of := loadFigures[figure]
	all := slices.SortedFunc(maps.Values(t), func(a, b *wire.Load) int {
		if order := cmp.Compare(of(b), of(a)); order != 0 {
			return order
		}
		return cmp.Or(cmp.Compare(b.Sockets, a.Sockets), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Key, b.Key))
	})
	list := make([]wire.Load, min(n, len(all)))
	for i := range list {
		list[i] = *all[i]
	}
	return list
}

// Trim forgets all but the MaxTop heaviest by each of these figures.
func (t tally) Trim(figures ...string) {
	var kept []wire.Load
	for _, figure := range figures {
		kept = append(kept, t.Heaviest(figure, MaxTop)...)
	}
	clear(t)
	for i := range kept {
		t[idOf(&kept[i])] = &kept[i]
	}
}

// Source is where a write or a socket comes from.
type Source struct {
	Tenant    string // "" for the rooms without a policy
	Room      string
	User, Key string // "" without a token
	Address   netip.Addr
}

// The indexes of Tallies.
const (
	Rooms = iota
	Users
	Addresses
	Tenants
)

// Tallies has one tally for each name of a Source. Nodes send them to each other as JSON.
type Tallies [4]tally

func newTallies() Tallies { return Tallies{{}, {}, {}, {}} }

func (ts Tallies) Add(from Source, more wire.Load) {
	ts[Tenants].add(from.Tenant, "", more)
	ts[Rooms].add(from.Room, "", more)
	ts[Addresses].add(from.Address.String(), "", more)
	if from.User != "" {
		ts[Users].add(from.User, from.Key, more)
	}
}

func (ts Tallies) Merge(other Tallies) {
	for i := range other {
		for _, load := range other[i] {
			if load != nil {
				ts[i].add(load.Name, load.Key, *load)
			}
		}
	}
}

// LoadTable has the writes of this node's clients. The zero value is empty. Any goroutine may use it.
type LoadTable struct {
	mu    sync.Mutex
	slots [loadSlots]struct {
		number  time.Duration
		tallies Tallies
	}
}

// Wrote counts a write at a time of a monotonic clock.
func (t *LoadTable) Wrote(now time.Duration, from Source, bytes int) {
	number := now / loadSlot
	t.mu.Lock()
	defer t.mu.Unlock()
	slot := &t.slots[number%loadSlots]
	if slot.number != number || slot.tallies[0] == nil {
		slot.number, slot.tallies = number, newTallies()
	}
	slot.tallies.Add(from, wire.Load{Writes: 1, Bytes: int64(bytes)})
	for _, names := range slot.tallies {
		if len(names) >= maxTally {
			names.Trim("writes", "bytes")
		}
	}
}

// LastMinute returns the sums of the last 50 to 60 seconds.
func (t *LoadTable) LastMinute(now time.Duration) Tallies {
	sum := newTallies()
	for i := range loadSlots {
		t.mu.Lock() // for each slot, so that writes go on in between
		if slot := &t.slots[i]; now/loadSlot-slot.number < loadSlots {
			sum.Merge(slot.tallies)
		}
		t.mu.Unlock()
	}
	return sum
}
