package watch

import (
	"iter"
	"slices"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
)

// partSink is a sink that can write a frame of size bytes from its parts, so that a large one takes no memory for each
// watcher. Sockets and event streams implement it.
type partSink interface {
	FrameInParts(rev uint64, size int, parts iter.Seq[[]byte]) error
}

var (
	eventsHead    = []byte(`{"events":[`)
	ephemeralHead = []byte(`{"ephemeral":[`)
	comma         = []byte(",")
)

// sendEvents sends a frame of encoded events. It iterates over them twice, which looks at n events each time.
func (s *Stream) sendEvents(rev uint64, n int, events iter.Seq[[]byte]) error {
	s.metrics.Frames.Inc()
	return s.sendList(rev, n, eventsHead, events, append(protocol.AppendNumber([]byte("]"), "rev", rev), '}'))
}

// sendList sends a frame that has a list between a head and a tail.
func (s *Stream) sendList(rev uint64, n int, head []byte, items iter.Seq[[]byte], tail []byte) error {
	parts := func(yield func([]byte) bool) {
		before := head
		for item := range items {
			if !yield(before) || !yield(item) {
				return
			}
			before = comma
		}
		yield(tail)
	}
	size := 0
	s.inTurn(n, func() {
		for part := range parts {
			size += len(part)
		}
	})
	if out, ok := s.out.(partSink); ok {
		return out.FrameInParts(rev, size, parts)
	}
	buf := limit.TakeBuffer(size)
	b := slices.Grow(*buf, size)
	for part := range parts {
		b = append(b, part...)
	}
	defer limit.GiveBuffer(buf, b)
	return s.out.Frame(rev, b)
}
