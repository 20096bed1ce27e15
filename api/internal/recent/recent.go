// Package recent remembers what a support call asks about the next day: which writes were refused and why, which
// sessions have ended, who was in them, and what their webhooks answered.
//
// It guarantees that recording never blocks: if its queue is full, the record is left out. Its memory is bounded, and
// the oldest records of whoever holds the most give way. Nothing here is replicated or survives a restart, so no
// decision may rest on it. Package service reports refusals, the node reports publications, and package rooms reads. It
// owns one goroutine, Run.
package recent

import (
	"sync"
	"sync/atomic"

	"conclave/fsm"
	"conclave/internal/ledger"
)

const (
	// queued is how many refusals and publications may wait for Run.
	queued = 1024

	// queuedBytes bounds the refused commands that wait.
	queuedBytes = 4 << 20

	// KeptFor is how long a record is shown, in ms.
	KeptFor = 24 * 3_600_000
)

// Records are the records of one node. Its methods may be called from any goroutine.
type Records struct {
	node  string
	wall  func() int64 // Unix ms
	queue chan func()  // each runs with mu held

	waiting atomic.Int64 // bytes of the commands in queue

	// The two kinds of records have separate pools, so that a flood of refusals pushes out no session.
	mu       sync.Mutex
	refusals *bounded[*refusals] // by room
	sessions *bounded[*session]  // by id
}

// New returns the empty records of a node. The caller must run Run, and pass the node's publications to Observe.
func New(node string, wall func() int64) *Records {
	return &Records{
		node: node, wall: wall, queue: make(chan func(), queued),
		refusals: newBounded[*refusals](ledger.RefusalBytes), sessions: newBounded[*session](ledger.SessionBytes),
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

func (r *Records) enqueue(record func()) bool {
	select {
	case r.queue <- record:
		return true
	default:
		return false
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

// bounded is a map whose values are in a pool of the ledger.
type bounded[V interface{ bytes() int }] struct {
	items map[string]*item[V]
	pool  ledger.Pool[*item[V]]
}

type item[V any] struct {
	key   string
	value V
	entry ledger.Entry[*item[V]]
}

func newBounded[V interface{ bytes() int }](most int) *bounded[V] {
	return &bounded[V]{items: map[string]*item[V]{}, pool: ledger.Pool[*item[V]]{Max: most, History: true}}
}

func (b *bounded[V]) get(key string) (value V, ok bool) {
	it, ok := b.items[key]
	if ok {
		value = it.value
	}
	return value, ok
}

// set stores a value that takes the share of a holder, or notes that it has changed.
func (b *bounded[V]) set(key, holder string, value V) {
	it := b.items[key]
	if it == nil {
		it = &item[V]{key: key}
		it.entry.Value, b.items[key] = it, it
	}
	it.value = value
	b.pool.Reserve(&it.entry, holder, ledger.EntryBytes+len(holder)+len(key)+value.bytes(), func(old *item[V]) {
		delete(b.items, old.key)
	})
}

// all yields the values, the last used first.
func (b *bounded[V]) all(yield func(V) bool) {
	b.pool.All(func(it *item[V]) bool { return yield(it.value) })
}
