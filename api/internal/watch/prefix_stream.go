package watch

import (
	"container/heap"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"slices"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
)

// MaxPrefixStreams is how many streams of prefixes a node serves. The goroutine that applies the log looks at each of
// them for each change.
const MaxPrefixStreams = 256

// errGap says that a ring has dropped frames which the reader lacks.
var errGap = errors.New("events are missing")

// Rooms are the rooms of a PrefixStream. String names the set, so that the id of another one is not accepted.
type Rooms interface {
	fmt.Stringer
	Has(room string) bool
	// Scan calls f for the live sessions after a room, sorted by room, until f returns false.
	Scan(v *fsm.View, after string, f func(*fsm.Session) bool)
}

// PrefixReader is the connection of a PrefixStream.
type PrefixReader interface {
	Watcher
	// Event writes a frame of about size bytes, with the id at which the reader can resume after it. It may block.
	Event(id []byte, size int, parts iter.Seq[[]byte]) error
}

// PrefixStream sends a backend the state and then the events of many rooms. Like a Stream, it pulls the events from the
// rooms' rings and has no queue. One goroutine uses it at a time.
//
// It follows the rooms in the first span of its position: it merges their frames by revision, so that one revision
// says what has been sent. At the start, and whenever one of those rings has a gap, that span is empty. A pass then
// extends it over the rooms in the order of their names: see prefix_pass.go.
type PrefixStream struct {
	stream *Stream // filters and encodes the frames of the room that is being sent
	out    PrefixReader
	rooms  Rooms
	by     fsm.Caller
	news   news // prefixStreams.mu guards it

	at      position
	settled settled
	cluster string
	scope   string         // the start of each id
	floor   uint64         // the stream follows no view before this revision
	ended   []endedSession // whose last events are not sent yet

	listing bool           // the list of live rooms is due: see prefix_resume.go
	listed  string         // the last room of that list that has been sent
	synced  bool           // the reader has been told that it has all rooms
	why     protocol.Reset // the reason for the resets of this pass
	gaps    int            // since the last pass was finished
	doubled int            // how often the parts have doubled since then

	moved     func(rev uint64) // updates the position for a frame that is about to be written
	id, head  []byte           // buffers
	snapshots []byte
}

// BeginPrefixStream takes the slot of a stream of a prefix. The caller must call done when the stream has ended. A
// stream that resumes has had a slot before, so it is not refused for good: its node may just be restarting.
func (h *Hub) BeginPrefixStream(to limit.Remote, resumes bool) (done func(), _ error) {
	switch h.prefixPlaces.Take(to.Addr) {
	case "node":
		return nil, wire.Errorf(wire.Unavailable, "this node serves its limit of %d streams of prefixes; use another one",
			MaxPrefixStreams).With("limit", "prefix_streams").With("max", MaxPrefixStreams)
	case "address":
		if resumes {
			return nil, wire.Errorf(wire.Unavailable, "this node serves its limit of %d streams of prefixes for your "+
				"address; use another one", h.prefixPlaces.Each).With("limit", "prefix_streams").With("max", h.prefixPlaces.Each)
		}
		bad := protocol.OverLimit("prefix_streams", int64(h.prefixPlaces.Each), int64(h.prefixPlaces.Each+1))
		bad.Message += " streams for one client address on this node; follow several tenants with one shorter prefix"
		return nil, bad
	}
	return func() { h.prefixPlaces.Free(to.Addr) }, nil
}

// PrefixRequest is what the reader of a PrefixStream has asked for.
type PrefixRequest struct {
	Rooms   Rooms
	Filters protocol.Filters
	LastID  string // "" starts with snapshots
	By      fsm.Caller
	Remote  limit.Remote
	Work    *limit.Stopwatch
}

// NewPrefixStream makes a stream. The caller must have made a linearizable read, so that the node has reached the
// revisions of any valid id, and must call Close.
func (h *Hub) NewPrefixStream(r PrefixRequest, out PrefixReader) *PrefixStream {
	s := &PrefixStream{out: out, rooms: r.Rooms, by: r.By, why: protocol.ResetCompacted}
	s.stream = h.NewStream("", roomSink{s}, new(Inbox), r.Remote, r.By)
	s.stream.Rights, s.stream.Work = nil, r.Work // no policy applies to backends
	s.stream.SetOptions(Options{}, out)
	s.stream.Watch(r.Filters)
	h.prefixes.add(s)

	v := h.node.View()
	s.floor = v.Rev()
	s.setCluster(v.Cluster())
	if r.LastID != "" {
		s.listing = true
		s.at, s.settled = parseID(r.LastID, s.scope, v.Rev())
		s.recallEnded()
	}
	s.at = s.at.restart()
	return s
}

// setCluster sets the scope of the ids. A position is only valid in one cluster, for the same rooms and filters.
func (s *PrefixStream) setCluster(cluster string) {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %s", cluster, s.rooms, protocol.Marshal(s.stream.Filters)))
	s.cluster, s.scope = cluster, hex.EncodeToString(sum[:6])
}

// Close ends the stream.
func (s *PrefixStream) Close() {
	s.stream.hub.prefixes.remove(s)
	s.stream.Close()
}

// Step sends the events up to the latest view, and a part of the pass if one is under way. If more is true, call it
// again without waiting for a change. After an error, the stream must end.
func (s *PrefixStream) Step() (more bool, _ error) {
	news, v := s.stream.hub.prefixes.take(s, s.floor)
	if v == nil {
		return false, nil
	}
	if no := v.RefuseRevoked(s.by.User, s.by.Token); no != nil {
		return false, accessLost(no)
	}
	if v.Cluster() != s.cluster {
		s.setCluster(v.Cluster())
	}
	s.ended = append(s.ended, news.ended...)
	if news.restored {
		s.at, s.why = s.at.restart(), protocol.ResetRestored
		s.listing, s.listed, s.floor, s.settled.missed = true, "", v.Rev(), true
	}
	if s.listing {
		return true, s.settle(v)
	}
	s.dropEnded(func(e endedSession) bool {
		has, ok := s.at.of(e.room)
		return !ok || !has.void && e.rev <= has.rev
	})

	// Writing may block, so take what is needed from the view first. It would keep the old state of all rooms alive.
	rev, part := v.Rev(), s.plan(v, news.changed)
	defer s.release(part)
	err := s.follow(news.changed, rev)
	if errors.Is(err, errGap) {
		s.at, s.why = s.at.restart(), protocol.ResetSlow
	} else if err == nil && part != nil {
		err = s.sendPart(part)
	}
	if errors.Is(err, errGap) {
		s.gaps++
		if s.gaps > maxResets {
			return false, ErrSlow
		}
		return true, nil
	}
	return !s.at.complete(), err
}

// dropEnded forgets some of the ended sessions.
func (s *PrefixStream) dropEnded(drop func(endedSession) bool) {
	s.ended = slices.DeleteFunc(s.ended, func(e endedSession) bool {
		dropped := drop(e)
		if dropped {
			s.stream.inbox.results.Add(-e.bytes)
		}
		return dropped
	})
}

// follow sends the events of the rooms in the first span, in the order of their revisions, and up to rev.
func (s *PrefixStream) follow(changed map[*fsm.Ring]source, rev uint64) error {
	first := &s.at[0]
	queue := make(ringQueue, 0, len(changed))
	enqueue := func(from source) bool {
		if from.room > first.last {
			return true
		}
		next, ok := from.ring.Next(from.since(first.rev))
		if next != 0 && next <= rev {
			heap.Push(&queue, queuedRing{from, next})
		}
		return ok
	}
	for _, from := range changed {
		if !enqueue(from) {
			return errGap
		}
	}
	for _, e := range s.ended {
		if !enqueue(e.source) {
			return errGap
		}
	}
	s.moved = func(rev uint64) { first.rev = rev }
	for len(queue) > 0 {
		r, upTo := heap.Pop(&queue).(queuedRing), rev
		if len(queue) > 0 {
			upTo = queue[0].next
		}
		if err := s.sendRing(r.source, r.next-1, upTo); err != nil {
			return err
		}
		if !enqueue(r.source) {
			return errGap
		}
	}
	first.rev = rev
	s.dropEnded(func(e endedSession) bool { return e.room <= first.last })
	return nil
}

// sendRing sends the frames of a ring after one revision and up to another.
func (s *PrefixStream) sendRing(from source, after, upTo uint64) error {
	s.stream.room = from.room
	s.stream.setRing(from.ring)
	defer s.stream.setRing(nil)
	for {
		frames, more, ok := from.ring.After(from.since(after), upTo, pullBytes)
		if !ok {
			return errGap
		}
		if len(frames) == 0 {
			return nil
		}
		if err := s.stream.sendFrames(frames, false); err != nil {
			return err
		}
		after = frames[len(frames)-1].Rev
		s.moved(after) // the filters may have left the last frames out
		if !more {
			return nil
		}
	}
}

// Bookmark sends the position, so that a reader whose rooms are quiet does not resume from an old one.
func (s *PrefixStream) Bookmark() error {
	if !s.at.complete() {
		return nil // the pass is sending frames
	}
	return s.sendFrame(protocol.RevBody(s.at[0].rev)(nil))
}

// sendFrame sends a frame that is about no single room.
func (s *PrefixStream) sendFrame(payload []byte) error {
	s.id = s.settled.appendID(s.at.appendID(s.id[:0], s.scope))
	return s.out.Event(s.id, len(payload), func(yield func([]byte) bool) { yield(payload) })
}

// roomSink is the sink of the inner stream. It adds the room and the id to each frame.
type roomSink struct{ *PrefixStream }

func (s roomSink) Frame(rev uint64, payload []byte) error {
	return s.FrameInParts(rev, len(payload), func(yield func([]byte) bool) { yield(payload) })
}

func (s roomSink) FrameInParts(rev uint64, size int, parts iter.Seq[[]byte]) error {
	if rev != 0 {
		s.moved(rev)
	}
	s.id = s.settled.appendID(s.at.appendID(s.id[:0], s.scope))
	s.head = append(protocol.AppendString(append(s.head[:0], `{"room":`...), s.stream.room), ',')
	return s.out.Event(s.id, size, func(yield func([]byte) bool) {
		if !yield(s.head) {
			return
		}
		brace := 1 // the head has opened the object
		for part := range parts {
			if !yield(part[brace:]) {
				return
			}
			brace = 0
		}
	})
}

// queuedRing is a ring with the revision of its next frame.
type queuedRing struct {
	source
	next uint64
}

// ringQueue is a heap.Interface that has the ring with the earliest frame first.
type ringQueue []queuedRing

func (q ringQueue) Len() int           { return len(q) }
func (q ringQueue) Less(i, j int) bool { return q[i].next < q[j].next }
func (q ringQueue) Swap(i, j int)      { q[i], q[j] = q[j], q[i] }
func (q *ringQueue) Push(r any)        { *q = append(*q, r.(queuedRing)) }

func (q *ringQueue) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}
