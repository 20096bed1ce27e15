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
	put := f.lastWrite(e, i)
	if put == nil || put.Type != EventPut {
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

// lastWrite returns the frame's last put or delete of e's key before the index end, or nil. The frame must be filled.
func (f *Frame) lastWrite(e *Event, end int) *Event {
	writes := f.writesByKey()
	n, _ := slices.BinarySearchFunc(writes, end, func(at, end int) int { return cmp.Or(compareKeys(f.Events[at], e), at-end) })
	if n == 0 || compareKeys(f.Events[writes[n-1]], e) != 0 {
		return nil
	}
	return f.Events[writes[n-1]]
}

// writesByKey returns the indices of the frame's puts and deletes, sorted by key and then by index. The frame keeps the result,
// because the events of one page may each refer to a different large transaction.
func (f *Frame) writesByKey() []int {
	if known := f.sortedWrites.Load(); known != nil {
		return *known
	}
	var writes []int
	for i, e := range f.Events {
		if e.Type == EventPut || e.Type == EventDelete {
			writes = append(writes, i)
		}
	}
	slices.SortFunc(writes, func(a, b int) int { return cmp.Or(compareKeys(f.Events[a], f.Events[b]), a-b) })
	f.sortedWrites.Store(&writes)
	return writes
}

func compareKeys(a, b *Event) int {
	return cmp.Or(cmp.Compare(a.Store, b.Store), cmp.Compare(a.Key, b.Key))
}
