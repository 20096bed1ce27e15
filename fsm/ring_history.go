package fsm

import (
	"cmp"
	"iter"
	"slices"
	"sort"
)

// Backward yields the events up to a revision that a filter selects, the newest first, each as its frame and its index
// in that. It reads no other frames, and ends early if the next one is dropped meanwhile.
func (r *Ring) Backward(upTo uint64, filter HistoryFilter) iter.Seq2[*Frame, int] {
	return func(yield func(*Frame, int) bool) {
		positions := r.positionsOf(filter)
		end := sort.Search(len(positions), func(i int) bool { return positions[i].rev > upTo })
		var f *Frame
		for _, p := range slices.Backward(positions[:end]) {
			if f == nil || f.Rev != p.rev {
				f = r.newestUpTo(p.rev)
			}
			if f == nil {
				return
			}
			if found, _ := filter.kind().filterOf(f.Events[p.at]); found == filter && !yield(f, p.at) {
				return
			}
		}
	}
}

// PreviousValue returns the value that the i-th event of a frame has replaced or deleted. It returns nil if there was
// none, or if the ring no longer has the event that wrote it.
func (r *Ring) PreviousValue(f *Frame, i int) []byte {
	e := f.Events[i]
	if e.previousRev != f.Rev {
		f = r.newestUpTo(e.previousRev)
		if f == nil || f.Rev != e.previousRev {
			return nil
		}
		i = len(f.Events)
	}
	put := f.lastPut(e, i)
	if put == nil {
		return nil
	}
	return put.Entry.Value
}

// newestUpTo returns the newest frame up to a revision, filled, or nil if there is none.
func (r *Ring) newestUpTo(rev uint64) *Frame {
	s := r.slotUpTo(rev)
	if s.saved > 0 {
		r.expand(s.frame.Rev, s.frame.Rev)
	}
	if s.frame != nil {
		s.frame.fill()
	}
	return s.frame
}

func (r *Ring) slotUpTo(rev uint64) slot {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if i := r.first(rev); i > 0 {
		return r.slots[i-1]
	}
	return slot{}
}

// lastPut returns the frame's last put of e's key before the index end, or nil. The frame must be filled.
func (f *Frame) lastPut(e *Event, end int) *Event {
	puts := f.putsByKey()
	n, _ := slices.BinarySearchFunc(puts, end, func(at, end int) int { return cmp.Or(compareKeys(f.Events[at], e), at-end) })
	if n == 0 || compareKeys(f.Events[puts[n-1]], e) != 0 {
		return nil
	}
	return f.Events[puts[n-1]]
}

// putsByKey returns the indices of the frame's puts, sorted by key and then by index. The frame keeps the result,
// because the events of one page may each refer to a different large transaction.
func (f *Frame) putsByKey() []int {
	if known := f.sortedPuts.Load(); known != nil {
		return *known
	}
	var puts []int
	for i, e := range f.Events {
		if e.Type == EventPut {
			puts = append(puts, i)
		}
	}
	slices.SortFunc(puts, func(a, b int) int { return cmp.Or(compareKeys(f.Events[a], f.Events[b]), a-b) })
	f.sortedPuts.Store(&puts)
	return puts
}

func compareKeys(a, b *Event) int {
	return cmp.Or(cmp.Compare(a.Store, b.Store), cmp.Compare(a.Key, b.Key))
}
