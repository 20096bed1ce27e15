package watch

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"conclave/fsm"
	"conclave/internal/ledger"
)

// behindEvery is how often the hub looks for streams that keep old data in memory.
const behindEvery = 500 * time.Millisecond

// freeInboxBytes is the size up to which an inbox is part of the memory of a connection.
const freeInboxBytes = 32 << 10

// behind bounds the memory that is alive only because streams are in the middle of sending it to clients that read
// slowly, or not at all: frames that their ring has dropped, outdated snapshots, sessions that have ended, and
// ephemeral messages.
type behind struct {
	mu      sync.Mutex
	streams map[*Stream]struct{}
	most    int
}

// holding is what a stream keeps in memory. Its goroutine writes it, and the hub reads it.
type holding struct {
	ring  atomic.Pointer[fsm.Ring]
	rev   atomic.Uint64 // the bytes are the stream's alone when the ring has dropped this revision
	bytes atomic.Int64
	view  int // the memory of the session in the stream's last view; only its goroutine uses this

	// At the last sweep; behind.mu guards them.
	before      oldData
	inboxBefore int
}

// oldData names something that several streams may hold together. rev is 0 for a whole ring.
type oldData struct {
	ring *fsm.Ring
	rev  uint64
}

func (s *Stream) setRing(ring *fsm.Ring) {
	s.ring = ring
	s.holds.ring.Store(ring)
}

// keep notes what the stream is sending, until it is called with zeros.
func (h *holding) keep(rev uint64, bytes int) {
	h.rev.Store(rev)
	h.bytes.Store(int64(bytes))
}

// old returns what of the holding no other part of the node needs any more.
func (h *holding) old() (_ oldData, bytes int) {
	ring, rev, bytes := h.ring.Load(), h.rev.Load(), int(h.bytes.Load())
	if ring == nil {
		return oldData{}, 0
	}
	if closed, _ := ring.Closed(); closed {
		if last := ring.Last(); last != nil {
			bytes = max(bytes, 2*last.SnapshotBytes())
		}
		return oldData{ring, 0}, bytes + 3*ring.Backlog(0)
	}
	if bytes == 0 || rev > ring.Floor() {
		return oldData{}, 0
	}
	return oldData{ring, rev}, bytes
}

func (b *behind) add(s *Stream) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.streams[s] = struct{}{}
}

func (b *behind) remove(s *Stream) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.streams, s)
}

func (b *behind) run(ctx context.Context) {
	ticker := time.NewTicker(behindEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			b.sweep()
		}
	}
}

// sweep ends the connections that hold the most, until the rest fits. It counts only what a stream has held since the
// last sweep.
func (b *behind) sweep() {
	b.mu.Lock()
	defer b.mu.Unlock()
	pool := ledger.Pool[[]*Stream]{Max: b.most}
	charge := func(bytes int, streams ...*Stream) {
		pool.Reserve(&ledger.Entry[[]*Stream]{Value: streams}, streams[0].caller, bytes, func(victims []*Stream) {
			for _, s := range victims {
				s.evict("behind")
			}
		})
	}
	holders, sizes := map[oldData][]*Stream{}, map[oldData]int{}
	for s := range b.streams {
		data, bytes := s.holds.old()
		if bytes > 0 && data == s.holds.before {
			holders[data], sizes[data] = append(holders[data], s), max(sizes[data], bytes)
		}
		inbox := int(s.inbox.bytes.Load())
		if held := min(inbox, s.holds.inboxBefore); held > freeInboxBytes {
			charge(2*held, s) // its blocked writer may hold as much again
		}
		s.holds.before, s.holds.inboxBefore = data, inbox
	}
	for data, streams := range holders {
		charge(sizes[data], streams...)
	}
}

// evict ends the connection, because its caller holds the most of a full pool. The client connects again.
func (s *Stream) evict(pool string) {
	if s.evicted.CompareAndSwap(false, true) {
		s.metrics.Evicted.WithLabelValues(pool).Inc()
		s.watcher.Kill()
	}
}
