package watch

import (
	"cmp"
	"slices"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/fsm"
	"conclave/internal/ledger"
)

// A pass brings the rooms up to date in the order of their names: each with its missed events if its ring still has
// them, and otherwise with a snapshot. A snapshot cannot be merged by revision, because it stands for many of them. If
// the stream broke off next to it, no single revision would say what the reader has.
//
// The pass goes in parts, each from a new view, and the stream follows the rooms that it has passed in between. So it
// keeps no old state alive, and the rings of the first rooms do not overflow while the last ones are sent.

// A part ends after so many rooms, or when its snapshots keep so much memory alive.
const (
	partRooms = 1024
	partBytes = 1 << 20
)

// If the rooms that the pass has covered change faster than the reader reads, they would take ever more of its time,
// and the pass would never end. So parts double while the events before them exceed them, up to this much memory.
const maxPartBytes = ledger.BehindBytes / 2

// visitBytes is the memory of a visit, with a session's copy but without its content.
const visitBytes = 512

// part is what a pass sends of one view.
type part struct {
	visits []visit
	last   string // it covers the names up to this one
	held   int64  // the bytes that the stream is charged for it
}

// visit is what the reader lacks of one session. That is nothing if ring and state are nil.
type visit struct {
	source              // its ring has the missed events
	state  *fsm.Session // needs a snapshot
	ended  uint64       // the revision of its end; 0 if it is live
}

// plan returns the next part of the pass, or nil if none is under way.
func (s *PrefixStream) plan(v *fsm.View, changed map[*fsm.Ring]source) *part {
	if s.at.complete() {
		return nil
	}
	mostRooms, mostBytes := s.partLimits(changed)
	p, after, bytes := &part{last: lastName}, s.at[0].last, 0
	s.rooms.Scan(v, after, func(session *fsm.Session) bool {
		next := s.visitOf(v, session)
		p.visits = append(p.visits, next)
		p.held = int64(bytes)
		if next.state != nil {
			bytes += visitBytes + stateBytes(session)
		}
		if len(p.visits) == mostRooms || bytes >= mostBytes {
			p.last = session.Room
		}
		return p.last == lastName
	})
	if s.doubled == 0 { // a part of the usual size belongs to the memory of the connection
		p.held = 0
	}
	s.stream.inbox.results.Add(p.held)
	if bytes >= partBytes { // the last room may be of any size, so it counts once it is outdated
		s.stream.holds.viewRev.Store(v.Rev())
		s.stream.holds.viewBytes.Store(int64(bytes) - p.held)
		s.stream.holds.viewRing.Store(s.stream.node.Ring(p.visits[len(p.visits)-1].room))
	}
	var ended []visit
	for _, e := range s.ended {
		if after < e.room && e.room <= p.last {
			ended = append(ended, visit{source: e.source, ended: e.rev})
		}
	}
	if ended != nil { // each comes before the room's later sessions
		p.visits = append(ended, p.visits...)
		slices.SortStableFunc(p.visits, func(a, b visit) int { return cmp.Compare(a.room, b.room) })
	}
	return p
}

// partLimits returns the size of the part that follows the events of these rings.
func (s *PrefixStream) partLimits(changed map[*fsm.Ring]source) (rooms, bytes int) {
	first, frames, backlog := s.at[0], 0, 0
	for _, from := range changed {
		if from.room <= first.last {
			frames, backlog = frames+from.ring.FramesAfter(first.rev), backlog+from.ring.Backlog(first.rev)
		}
	}
	for _, e := range s.ended {
		if e.room <= first.last {
			frames, backlog = frames+e.ring.FramesAfter(first.rev), backlog+e.ring.Backlog(first.rev)
		}
	}
	for frames > partRooms<<s.doubled || int64(backlog) > partBytes<<s.doubled {
		s.doubled++
	}
	return partRooms << s.doubled, int(min(int64(partBytes)<<s.doubled, maxPartBytes))
}

// release ends the charges for a part, which may be nil.
func (s *PrefixStream) release(p *part) {
	s.stream.ReleaseView()
	if p != nil {
		s.stream.inbox.results.Add(-p.held)
	}
}

// visitOf decides what the reader needs of a live session.
func (s *PrefixStream) visitOf(v *fsm.View, session *fsm.Session) visit {
	room := session.Room
	if has, ok := s.at.of(room); ok && !has.void {
		if session.LastEventRev <= has.rev {
			return visit{source: source{room: room}}
		}
		from := source{room, s.ringOf(v, session), session.StartedRev}
		if from.ring != nil && from.hasAllAfter(has.rev) {
			return visit{source: from}
		}
	}
	return visit{source: source{room: room}, state: v.OfRoom(room).Session(room)}
}

// ringOf returns the ring of a session of the view, or nil if it is gone. The session may have ended since that view.
func (s *PrefixStream) ringOf(v *fsm.View, session *fsm.Session) *fsm.Ring {
	if ring := s.stream.node.Ring(session.Room); ring != nil && ring.Session() == session.ID {
		return ring
	}
	ended, _ := s.stream.node.EndedAfter(v.Rev())
	for _, e := range ended {
		if e.Started == session.StartedRev && e.Room == session.Room {
			return e.Ring
		}
	}
	return nil
}

// sendPart sends a part. The first span must have reached the revision of its view.
func (s *PrefixStream) sendPart(p *part) error {
	for i, next := range p.visits {
		s.moved = func(rev uint64) { s.at = s.at.within(span{last: next.room, rev: rev}) }
		if err := s.sendVisit(next); err != nil {
			return err
		}
		if i+1 == len(p.visits) || p.visits[i+1].room != next.room {
			s.at = s.at.extend(next.room)
		}
		p.visits[i] = visit{}
	}
	s.at = s.at.extend(p.last)
	s.dropEnded(func(e endedSession) bool { return e.room <= p.last })
	if !s.at.complete() {
		return nil
	}
	s.gaps, s.doubled, s.settled, s.snapshots = 0, 0, settled{}, nil
	if s.synced {
		return nil
	}
	s.synced = true
	return s.sendFrame(append(protocol.AppendNumber([]byte(`{"synced":true`), "rev", s.at[0].rev), '}'))
}

func (s *PrefixStream) sendVisit(v visit) error {
	has, known := s.at.of(v.room)
	switch {
	case v.state != nil:
		return s.sendSnapshot(v.room, v.state, s.at[0].rev, known)
	case v.ring == nil:
		return nil
	case v.ended != 0 && (has.void || !v.hasAllAfter(has.rev)):
		return s.sendSnapshot(v.room, nil, v.ended, true)
	}
	return s.sendRing(v.source, has.rev, s.at[0].rev)
}

// sendSnapshot sends the state of a room as of rev. session is nil if the room has none.
func (s *PrefixStream) sendSnapshot(room string, session *fsm.Session, rev uint64, reset bool) error {
	st := s.stream
	st.room = room
	s.at = s.at.within(span{last: room, void: true}) // until the last page
	snap := snapshot{session: session, match: st.match, rev: rev, out: st.out, remote: st.remote, b: s.snapshots}
	if session != nil {
		snap.id = session.ID
		done, err := st.reserve(snap.pageSize())
		if err != nil {
			return err
		}
		defer done()
	}
	if reset {
		if err := st.SendReset(s.why); err != nil {
			return err
		}
	}
	err := snap.send()
	if cap(snap.b) <= limit.FreeBytes {
		s.snapshots = snap.b
	}
	return err
}
