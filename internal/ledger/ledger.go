// Package ledger counts the memory that a node holds outside the replicated state, by the caller who has caused it.
//
// It guarantees that a full Pool takes from its largest holder, so that no caller can push out what others hold beyond
// its own share. Each operation takes logarithmic time. It must never know what the memory is for: the owner of a pool
// says how large an entry is, and frees what is evicted. Packages fsm, recent and watch call it under their own locks.
// It has no lock and no goroutine.
package ledger

import (
	"container/heap"
	"container/list"
)

// The sizes of a node's pools, which docs/guarantees.md adds up under G12. That of recent events follows the cluster's
// limit of bytes instead: see fsm.Ring.
const (
	PresenceBytes = 64 << 20 // each peer's last presence value
	TallyBytes    = 32 << 20
	BehindBytes   = 64 << 20 // what is kept only for watchers that are in the middle of reading it
	RefusalBytes  = 8 << 20
	SessionBytes  = 24 << 20 // records of sessions that have ended
)

// EntryBytes is what a pool itself needs at most for an entry, without the name of its holder.
const EntryBytes = 400

// historyShare is the part of a pool of history from which on a holder gives way before older entries do.
const historyShare = 16

// Pool is a bounded amount of memory. The zero value is an empty pool without room.
type Pool[T any] struct {
	Max int
	// History marks a pool that is full in normal operation. There the oldest entry gives way, unless a holder has more
	// than a sixteenth. Otherwise the largest of many honest holders would keep nothing.
	History bool
	// Growing marks a pool whose entries others can make grow. A holder gives up the largest of those that have changed
	// last, and keeps those that are at rest.
	Growing bool

	used    int
	entries list.List // of *Entry[T], the oldest first
	holders map[string]*holder
	largest holderHeap
}

// Entry is one thing in a pool. Its owner embeds it, and must not copy it while it is held.
type Entry[T any] struct {
	Value T

	bytes          int
	holder         *holder // nil unless it is in a pool
	inPool, inOwns *list.Element
}

// Held reports whether the entry is in a pool.
func (e *Entry[T]) Held() bool { return e.holder != nil }

// Reserve is Set for memory that is about to be used. While the pool is too full, it removes the entry that gives way
// and calls evict with its value. It returns false if that was e itself, for which evict is called too.
func (p *Pool[T]) Reserve(e *Entry[T], who string, bytes int, evict func(T)) bool {
	for p.Set(e, who, bytes); p.used > p.Max; {
		next, _ := p.Largest()
		if next == nil {
			next = p.Oldest()
		} else if p.Growing {
			next = p.largestOfNewest(next.holder)
		}
		p.Remove(next)
		evict(next.Value)
	}
	return e.Held()
}

func (p *Pool[T]) largestOfNewest(h *holder) (largest *Entry[T]) {
	const newest = 64
	for i, at := 0, h.owns.Back(); i < newest && at != nil; i, at = i+1, at.Prev() {
		if e := at.Value.(*Entry[T]); largest == nil || e.bytes > largest.bytes {
			largest = e
		}
	}
	return largest
}

// Set adds an entry or changes its holder and size, and makes it the newest. It may leave the pool too full.
func (p *Pool[T]) Set(e *Entry[T], who string, bytes int) {
	if e.Held() && e.holder.name == who {
		p.entries.MoveToBack(e.inPool)
		e.holder.owns.MoveToBack(e.inOwns)
	} else {
		p.Remove(e)
		e.holder = p.holderNamed(who)
		e.inPool, e.inOwns = p.entries.PushBack(e), e.holder.owns.PushBack(e)
	}
	p.Resize(e, bytes)
}

// Remove takes an entry out, if it is held.
func (p *Pool[T]) Remove(e *Entry[T]) {
	h := e.holder
	if h == nil {
		return
	}
	p.Resize(e, 0)
	p.entries.Remove(e.inPool)
	if h.owns.Remove(e.inOwns); h.owns.Len() == 0 {
		heap.Remove(&p.largest, h.index)
		delete(p.holders, h.name)
	}
	e.holder, e.inPool, e.inOwns = nil, nil, nil
}

// Largest returns the oldest entry of the holder who gives way first, and how much that holder has. In a pool of
// history there may be none.
func (p *Pool[T]) Largest() (oldest *Entry[T], held int) {
	if len(p.largest) == 0 || p.History && p.largest[0].bytes <= p.Max/historyShare {
		return nil, 0
	}
	return p.largest[0].owns.Front().Value.(*Entry[T]), p.largest[0].bytes
}

// OfLargest returns the values of the holder who gives way first, if there is one: see Largest.
func (p *Pool[T]) OfLargest() (values []T) {
	if oldest, _ := p.Largest(); oldest != nil {
		for e := oldest.inOwns; e != nil; e = e.Next() {
			values = append(values, e.Value.(*Entry[T]).Value)
		}
	}
	return values
}

// Oldest returns the entry that was set longest ago, nil if the pool is empty.
func (p *Pool[T]) Oldest() *Entry[T] {
	if first := p.entries.Front(); first != nil {
		return first.Value.(*Entry[T])
	}
	return nil
}

// Used returns the bytes of all entries.
func (p *Pool[T]) Used() int { return p.used }

// UsedBy returns the bytes of one holder's entries.
func (p *Pool[T]) UsedBy(who string) int {
	if h := p.holders[who]; h != nil {
		return h.bytes
	}
	return 0
}

// Len returns the number of entries.
func (p *Pool[T]) Len() int { return p.entries.Len() }

// All yields the values, the newest first.
func (p *Pool[T]) All(yield func(T) bool) {
	for e := p.entries.Back(); e != nil && yield(e.Value.(*Entry[T]).Value); e = e.Prev() {
	}
}

// Resize changes the size of an entry in the pool. The entry keeps its age.
func (p *Pool[T]) Resize(e *Entry[T], bytes int) {
	p.used += bytes - e.bytes
	e.holder.bytes += bytes - e.bytes
	e.bytes = bytes
	heap.Fix(&p.largest, e.holder.index)
}

func (p *Pool[T]) holderNamed(name string) *holder {
	h := p.holders[name]
	if h == nil {
		if p.holders == nil {
			p.holders = map[string]*holder{}
		}
		h = &holder{name: name}
		p.holders[name] = h
		heap.Push(&p.largest, h)
	}
	return h
}

type holder struct {
	name  string
	bytes int
	owns  list.List // of *Entry, the oldest first; never empty
	index int       // in the heap
}

type holderHeap []*holder

func (h holderHeap) Len() int           { return len(h) }
func (h holderHeap) Less(i, j int) bool { return h[i].bytes > h[j].bytes }

func (h holderHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *holderHeap) Push(x any) {
	x.(*holder).index = len(*h)
	*h = append(*h, x.(*holder))
}

func (h *holderHeap) Pop() any {
	last := (*h)[len(*h)-1]
	(*h)[len(*h)-1], *h = nil, (*h)[:len(*h)-1]
	return last
}
