package watch

import (
	"context"

	"conclave/api/internal/delta"
	"conclave/api/internal/limit"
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
		if b := e.Replaced.Encoded(func() []byte { return encodeDelta(e, e.Replaced.Value) }); b != nil {
			return b
		}
	}
	return protocol.EncodedEvent(f, e)
}

// encodeDelta encodes a put as the difference to an old value. It returns nil if that is not worth it.
func encodeDelta(e *fsm.Event, old []byte) []byte {
	if d := delta.Between(old, e.Entry.Value); d != nil {
		return protocol.AppendDeltaEvent(make([]byte, 0, 256+len(d)), e, d)
	}
	return nil
}

// sendEvents sends a frame of encoded events.
func (s *Stream) sendEvents(rev uint64, events [][]byte) error {
	size := 64
	for _, e := range events {
		size += len(e) + 1
	}
	done, bad := s.remote.Reserve(context.Background(), size)
	if bad != nil {
		return ErrSlow
	}
	defer done()
	buf := limit.TakeBuffer(0)
	b := append(*buf, `{"events":[`...)
	for i, e := range events {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(b, e...)
	}
	b = append(protocol.AppendNumber(append(b, ']'), "rev", rev), '}')
	defer limit.GiveBuffer(buf, b)
	s.metrics.Frames.Inc()
	return s.out.Frame(rev, b)
}
