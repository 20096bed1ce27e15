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
const freeInboxBytes = 64 << 10

// behind bounds the memory that is alive only because streams are in the middle of sending it to clients that read
// slowly, or not at all: frames that their ring has dropped, outdated snapshots, sessions that have ended, ephemeral
// messages, and the results of writes.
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

	// The view that the stream's owner uses: see HoldView.
	viewRing  atomic.Pointer[fsm.Ring]
	viewRev   atomic.Uint64
	viewBytes atomic.Int64

	// Counts have the state that was counted, which may be of a later session than that of ring.
	counts   atomic.Pointer[counts]   // that the stream is sending
	follower atomic.Pointer[follower] // has the counts that the stream has not taken yet

	// At the last sweep; behind.mu guards them.
	before      [holdingParts]oldData
	inboxBefore int
}

// holdingParts is how many things a stream can hold: see holding.old.
const holdingParts = 5

// oldData names something that several streams may hold together. rev is 0 for a whole ring.
type oldData struct {
	ring *fsm.Ring
	rev  uint64
}

// stateBytes returns about how much memory an old state of a session takes.
func stateBytes(s *fsm.Session) int { return 2*s.SnapshotBytes() + s.KeptBytes() }

func (s *Stream) setRing(ring *fsm.Ring) {
	s.ring = ring
	s.holds.ring.Store(ring)
}

// keep notes what the stream is sending, until it is called with zeros.
func (h *holding) keep(rev uint64, bytes int) {
	h.rev.Store(rev)
	h.bytes.Store(int64(bytes))
}

// HoldView notes that the owner keeps the view that Follow has just returned while it writes, until ReleaseView.
func (s *Stream) HoldView() {
	s.holds.viewRev.Store(s.viewRev)
	s.holds.viewBytes.Store(int64(s.holds.view))
	s.holds.viewRing.Store(s.ring)
}

// ReleaseView ends HoldView.
func (s *Stream) ReleaseView() { s.holds.viewRing.Store(nil) }

// old returns what of the holding no other part of the node needs any more.
func (h *holding) old() (data [holdingParts]oldData, bytes [holdingParts]int) {
	data[0], bytes[0] = oldPart(h.ring.Load(), h.rev.Load(), int(h.bytes.Load()))
	data[1], bytes[1] = oldPart(h.viewRing.Load(), h.viewRev.Load()+1, int(h.viewBytes.Load()))
	if w := h.follower.Load(); w != nil {
		for i, c := range [...]*counts{h.counts.Load(), w.counts.Load(), w.final.Load()} {
			if c != nil && c.session != nil {
				data[i+2], bytes[i+2] = oldPart(c.ring, c.rev+1, stateBytes(c.session))
			}
		}
	}
	return data, bytes
}

// oldPart returns zeros while the ring is in use and has not dropped rev.
func oldPart(ring *fsm.Ring, rev uint64, bytes int) (oldData, int) {
	if ring == nil {
		return oldData{}, 0
	}
	if closed, _ := ring.Closed(); closed {
		if last := ring.Last(); last != nil {
			bytes = max(bytes, stateBytes(last))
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
		parts, bytes := s.holds.old()
		for i, data := range parts {
			if bytes[i] > 0 && data == s.holds.before[i] {
				holders[data], sizes[data] = append(holders[data], s), max(sizes[data], bytes[i])
			}
		}
		inbox := int(2*s.inbox.bytes.Load() + s.inbox.results.Load()) // a blocked writer may hold as many messages again
		if held := min(inbox, s.holds.inboxBefore); held > freeInboxBytes {
			charge(held, s)
		}
		s.holds.before, s.holds.inboxBefore = parts, inbox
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
