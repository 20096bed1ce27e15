package watch

import (
	"strings"
	"sync"
	"sync/atomic"

	"conclave/api/internal/delta"
	"conclave/api/internal/protocol"
	"conclave/fsm"
)

// hasValue reports whether the watcher takes deltas, and this connection has certainly delivered the replaced value.
// That is not so for a value from before a resume, or if the watcher's rights have changed since its snapshot.
func (s *Stream) hasValue(replaced *fsm.Replaced) bool {
	return replaced != nil && s.options.Deltas && replaced.Rev > s.resumedAt && (s.Rights == nil || !s.Rights.moved)
}

// encoded returns the shortest encoding of an event that the watcher understands. All watchers share these bytes.
func (s *Stream) encoded(f *fsm.Frame, e *fsm.Event) []byte {
	if s.hasValue(e.Replaced) {
		if b := e.Replaced.Encoded(func() []byte { return s.firstDelta(e) }); b != nil {
			return b
		}
	}
	return protocol.EncodedEvent(f, e)
}

// fewWatchers is the number of watchers up to which whole values take less CPU time than one delta does.
const fewWatchers = 16

// firstDelta encodes a put as a delta for all watchers. It returns nil, so that they get the whole value, if its author
// uses more than its share of a saturated node.
func (s *Stream) firstDelta(e *fsm.Event) []byte {
	throttle := s.hub.limits.Throttle
	if throttle.Saturated() && throttle.Debt(authorOf(s.node, s.room, e.By.Peer)) > 0 && s.hub.countIn(s.room) <= fewWatchers {
		return nil
	}
	return encodeDelta(e, e.Replaced.Value)
}

// encodeDelta encodes a put as the difference to an old value. It returns nil if that is not worth it.
func encodeDelta(e *fsm.Event, old []byte) []byte {
	if d := delta.Between(old, e.Entry.Value); d != nil {
		return protocol.AppendDeltaEvent(make([]byte, 0, 256+len(d)), e, d)
	}
	return nil
}

// Each put of a large value pays for deltasPerPut deltas that span several puts. A feed saves up credit for at most
// maxDeltaCredit bytes of values, and remembers about maxKnownDeltas bytes of results.
const (
	deltasPerPut   = 4
	maxDeltaCredit = 8 << 20
	maxKnownDeltas = 256 << 10
)

// mergedDeltas computes the deltas that span several puts, for the followers of one feed. Each interval can need
// another one, and a delta costs far more than sending the value. So this work is bounded by the room's writes, and
// does not grow with the number of its watchers.
type mergedDeltas struct {
	credit atomic.Int64 // in bytes of values

	mu    sync.Mutex // held while computing, so that the others wait for the result
	known map[deltaKey][]byte
	bytes int
}

type deltaKey struct {
	store, key string
	from, to   uint64 // revisions
}

// earn adds the credit for an event. Callers hold the feed's mu.
func (d *mergedDeltas) earn(e *fsm.Event) {
	if e.Replaced != nil && d.credit.Load() < maxDeltaCredit {
		d.credit.Add(deltasPerPut * int64(len(e.Entry.Value)))
	}
}

// encode is encodeDelta, but it also returns nil if the credit is used up.
func (d *mergedDeltas) encode(e *fsm.Event, base *fsm.Entry) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	key := deltaKey{e.Store, e.Key, base.Rev, e.Rev}
	b, ok := d.known[key]
	if ok || d.credit.Load() <= 0 {
		return b
	}
	d.credit.Add(-int64(max(len(base.Value), len(e.Entry.Value))))
	b = encodeDelta(e, base.Value)
	if d.known == nil || d.bytes > maxKnownDeltas {
		d.known, d.bytes = map[deltaKey][]byte{}, 0
	}
	const overhead = 128
	key.store, key.key = strings.Clone(key.store), strings.Clone(key.key) // those of an event keep its value in memory
	d.known[key], d.bytes = b, d.bytes+overhead+len(e.Key)+len(b)
	return b
}
