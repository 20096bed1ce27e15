// Package recent remembers what a support call asks about the next day: which writes were refused and why, which
// sessions have ended, who was in them, and what their webhooks answered.
//
// It guarantees that recording never blocks: if its queue is full, the record is left out. Its memory is bounded, and
// the records that were touched longest ago give way. Nothing here is replicated or survives a restart, so no decision
// may rest on it. Package service reports refusals, the node reports publications, and package rooms reads. It owns one
// goroutine, Run.
package recent

import (
	"container/list"
	"sync"

	"conclave/fsm"
)

const (
	// queued is how many refusals and publications may wait for Run.
	queued = 1024

	// The bounds of the two kinds of records. They are apart, so that a flood of refusals pushes out no session.
	refusalBytes = 8 << 20
	sessionBytes = 24 << 20

	// KeptFor is how long a record is shown, in ms.
	KeptFor = 24 * 3_600_000
)

// Records are the records of one node. Its methods may be called from any goroutine.
type Records struct {
	node  string
	wall  func() int64 // Unix ms
	queue chan func()  // each runs with mu held

	mu       sync.Mutex
	refusals bounded[*refusals] // by room
	sessions bounded[*session]  // by id
}

// New returns the empty records of a node. The caller must run Run, and pass the node's publications to Observe.
func New(node string, wall func() int64) *Records {
	return &Records{
		node: node, wall: wall, queue: make(chan func(), queued),
		refusals: bounded[*refusals]{most: refusalBytes}, sessions: bounded[*session]{most: sessionBytes},
	}
}

// Run takes what is reported into the records, until stop is closed.
func (r *Records) Run(stop <-chan struct{}) {
	for {
		select {
		case record := <-r.queue:
			r.mu.Lock()
			record()
			r.mu.Unlock()
		case <-stop:
			return
		}
	}
}

func (r *Records) enqueue(record func()) {
	select {
	case r.queue <- record:
	default:
	}
}

// Observe notes the peers that have left, the sessions that have ended, and the deliveries of their results.
func (r *Records) Observe(p *fsm.Published) {
	for i := range p.Changed {
		if frames := p.Changed[i].Departures; frames != nil {
			r.enqueue(func() {
				for i := range frames {
					r.noteDepartures(&frames[i])
				}
			})
		}
	}
	if results := p.Results; results != nil {
		r.enqueue(func() { r.noteResults(results) })
	}
}

// bounded is a map that drops the values that were used longest ago, while all together have more than most bytes.
type bounded[V interface{ bytes() int }] struct {
	most, used int
	items      map[string]*list.Element
	order      list.List // of *item[V], the last used first
}

type item[V any] struct {
	key   string
	value V
	bytes int
}

func (b *bounded[V]) get(key string) (value V, ok bool) {
	e, ok := b.items[key]
	if ok {
		value = e.Value.(*item[V]).value
	}
	return value, ok
}

// set stores a value, or notes that it has changed.
func (b *bounded[V]) set(key string, value V) {
	if b.items == nil {
		b.items = map[string]*list.Element{}
	}
	if e, ok := b.items[key]; ok {
		b.remove(e)
	}
	added := &item[V]{key, value, value.bytes() + len(key)}
	b.items[key], b.used = b.order.PushFront(added), b.used+added.bytes
	for b.used > b.most {
		b.remove(b.order.Back())
	}
}

func (b *bounded[V]) remove(e *list.Element) {
	removed := b.order.Remove(e).(*item[V])
	b.used -= removed.bytes
	delete(b.items, removed.key)
}

// all yields the values, the last used first.
func (b *bounded[V]) all(yield func(V) bool) {
	for e := b.order.Front(); e != nil && yield(e.Value.(*item[V]).value); e = e.Next() {
	}
}
