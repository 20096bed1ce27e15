package fsm

import (
	"hash/maphash"
	"math"
	"sync"
	"sync/atomic"
)

// HistoryFilter selects events of a ring.
type HistoryFilter struct {
	Store string // "" selects all stores
	Key   string // "" selects all keys; otherwise Store must be set
	All   bool   // all events that an observer gets, and not only puts and deletes
}

// filterKind is what filters have in common that share an index.
type filterKind struct{ byStore, byKey, all bool }

func (f HistoryFilter) kind() filterKind { return filterKind{f.Store != "", f.Key != "", f.All} }

// filterOf returns the only filter of this kind that can select an event. ok is false if none does.
func (k filterKind) filterOf(e *Event) (f HistoryFilter, ok bool) {
	f.All = k.all
	if k.byStore {
		f.Store = e.Store
	}
	if k.byKey {
		f.Key = e.Key
	}
	isChange := e.Type == EventPut || e.Type == EventDelete
	return f, f.kind() == k && (isChange || k.all && e.For(nil))
}

// These estimate the memory of an index, with the unused capacity of its slices and its map.
const (
	bytesPerPosition = 24
	bytesPerFilter   = 72
)

var filterSeed = maphash.MakeSeed()

// ringIndex finds the events that a filter selects, so that a page of history does not scan the ring. The machine never
// writes to it. Readers build the index for their kind of filter, and each adds the frames that have come since. The
// ring discards it once most of the events in it may be gone, so each event is indexed only a few times.
type ringIndex struct {
	dropped int          // the events that the ring has dropped since this was made; the ring's mu guards it
	bytes   atomic.Int64 // counts towards the ring's memory

	mu    sync.Mutex
	kinds map[filterKind]*kindIndex
}

// kindIndex is the index for one kind of filter.
type kindIndex struct {
	upTo uint64 // the revision of the newest frame in it
	// The key is the hash of a filter, because an event's strings would keep its value in memory. The positions ascend,
	// and are only appended to.
	positions map[uint64][]eventPosition
}

// eventPosition is the revision of a frame, and the index of an event in it.
type eventPosition struct {
	rev uint64
	at  int
}

// positionsOf returns the positions of all events that a filter selects. Some may have been dropped, or belong to
// another filter with the same hash.
func (r *Ring) positionsOf(filter HistoryFilter) []eventPosition {
	x, kind := r.currentIndex(), filter.kind()
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.kinds[kind] == nil {
		x.kinds[kind] = &kindIndex{positions: map[uint64][]eventPosition{}}
	}
	index := x.kinds[kind]
	for {
		frames, _, _, complete := r.between(max(index.upTo, r.Floor()), math.MaxUint64, math.MaxInt)
		if !complete { // the floor has just risen
			continue
		}
		for _, f := range frames {
			x.bytes.Add(int64(index.add(f, kind)))
		}
		return index.positions[maphash.Comparable(filterSeed, filter)]
	}
}

func (r *Ring) currentIndex() *ringIndex {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.index == nil {
		r.index = &ringIndex{kinds: map[filterKind]*kindIndex{}}
	}
	return r.index
}

// noteDropped is called after the ring has dropped so many events. Callers hold mu.
func (r *Ring) noteDropped(events int) {
	if r.index == nil {
		return
	}
	r.index.dropped += events
	if r.index.dropped >= r.events {
		r.index = nil
	}
}

// indexBytes returns the memory of the ring's index. Callers hold mu.
func (r *Ring) indexBytes() int {
	if r.index == nil {
		return 0
	}
	return int(r.index.bytes.Load())
}

// add indexes the next frame without filling it, and returns the bytes that this takes.
func (x *kindIndex) add(f *Frame, kind filterKind) (bytes int) {
	x.upTo = f.Rev
	u := f.parts()
	var put Event
	for at := range f.count() {
		e := &put
		if len(u.puts) == 0 || len(u.places) > 0 && u.places[0] == at {
			e, u.others, u.places = u.others[0], u.others[1:], u.places[min(1, len(u.places)):]
		} else {
			entry, store := u.puts[0].entry.peek()
			put.Type, put.Store, put.Key, u.puts = EventPut, store, entry.Key, u.puts[1:]
		}
		filter, ok := kind.filterOf(e)
		if !ok {
			continue
		}
		hash := maphash.Comparable(filterSeed, filter)
		if x.positions[hash] == nil {
			bytes += bytesPerFilter
		}
		x.positions[hash] = append(x.positions[hash], eventPosition{f.Rev, at})
		bytes += bytesPerPosition
	}
	return bytes
}
