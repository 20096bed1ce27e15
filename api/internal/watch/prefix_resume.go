package watch

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/fsm"
)

// Before its pass, a resumed stream settles which sessions were live at one revision, its floor. It first sends the
// missed events of those that had ended by then, one session after another, and then lists the live ones. The reader
// drops all others after that list, so their events must never follow it, not even on a later connection.

// keptSessionBytes is what a stream keeps alive of an ended session whose frames the node counts.
const keptSessionBytes = 512

// settled says which ended sessions a reader needs no events of, whatever its position says. It is a part of the id
// until the next pass is complete. The zero value settles none.
type settled struct {
	end    uint64 // the sessions that have ended before this revision
	rev    uint64 // the frames up to this revision of the session that has ended at end
	missed bool   // the reader lacks events of some of them, and has not been told yet
}

// upTo returns the revision up to which all ended sessions are settled.
func (d settled) upTo() uint64 {
	if d.rev < d.end {
		return d.end - 1
	}
	return d.end
}

// appendID appends "!END!REV", and another "!" if events were missed.
func (d settled) appendID(b []byte) []byte {
	if d == (settled{}) {
		return b
	}
	b = strconv.AppendUint(append(b, '!'), d.end, 10)
	b = strconv.AppendUint(append(b, '!'), d.rev, 10)
	if d.missed {
		b = append(b, '!')
	}
	return b
}

// parseID returns the void position unless the id is of this scope, and no newer than rev.
func parseID(id, scope string, rev uint64) (position, settled) {
	spans, rest, hasRest := strings.Cut(id, "!")
	var d settled
	var badEnd, badRev error
	if hasRest {
		rest, d.missed = strings.CutSuffix(rest, "!")
		end, reached, _ := strings.Cut(rest, "!")
		d.end, badEnd = strconv.ParseUint(end, 10, 64)
		d.rev, badRev = strconv.ParseUint(reached, 10, 64)
	}
	p := parsePosition(spans, scope, rev)
	if p == nil || badEnd != nil || badRev != nil || d.end > rev || d.rev > d.end {
		return voidPosition(), settled{}
	}
	return p, d
}

// recallEnded takes the sessions that have ended between the reader's position and the floor. Later ones are news.
func (s *PrefixStream) recallEnded() {
	after := max(s.at.oldest(), s.settled.upTo())
	sessions, lost := s.stream.node.EndedAfter(after)
	s.settled.missed = s.settled.missed || lost > after
	for _, e := range sessions {
		if e.Ended <= s.floor && s.rooms.Has(e.Room) {
			s.ended = append(s.ended, endedSession{source{e.Room, e.Ring, e.Started}, e.Ended, keptSessionBytes})
			s.stream.inbox.results.Add(keptSessionBytes)
		}
	}
}

// settle sends the events of some ended sessions or, once there are none, the next page of the list.
func (s *PrefixStream) settle(v *fsm.View) error {
	slices.SortFunc(s.ended, func(a, b endedSession) int { return cmp.Compare(a.rev, b.rev) })
	if len(s.ended) == 0 || s.ended[0].rev > s.floor {
		return s.sendLive(v)
	}
	var last uint64
	for _, e := range s.ended[:min(len(s.ended), partRooms)] {
		if e.rev > s.floor {
			break
		}
		if err := s.sendEnded(e); err != nil {
			return err
		}
		last = e.rev
	}
	s.dropEnded(func(e endedSession) bool { return e.rev <= last })
	return nil
}

// sendEnded sends what the reader lacks of a session that has ended.
func (s *PrefixStream) sendEnded(e endedSession) error {
	has, known := s.at.of(e.room)
	if !known || e.rev <= max(has.rev, s.settled.upTo()) {
		return nil
	}
	if e.rev == s.settled.end {
		has.rev = max(has.rev, s.settled.rev)
	}
	err := errGap
	if !has.void {
		s.moved = func(rev uint64) { s.settled.end, s.settled.rev = e.rev, rev }
		err = s.sendRing(e.source, has.rev, e.rev)
	}
	if errors.Is(err, errGap) {
		s.settled, err = settled{end: e.rev, rev: e.rev, missed: true}, nil
	}
	return err
}

// sendLive sends the next page of the sessions that were live at the floor. Those that have ended since then are
// listed too, because the pass sends their events.
func (s *PrefixStream) sendLive(v *fsm.View) error {
	after, last, b := s.listed, lastName, []byte(`{"live":{`)
	add := func(room, session string, started uint64) {
		if started > s.floor {
			return
		}
		if b[len(b)-1] != '{' {
			b = append(b, ',')
		}
		b = protocol.AppendString(append(protocol.AppendString(b, room), ':'), session)
	}
	s.rooms.Scan(v, after, func(session *fsm.Session) bool {
		add(session.Room, session.ID, session.StartedRev)
		if len(b) >= limit.FreeBytes {
			last = session.Room
		}
		return last == lastName
	})
	for _, e := range s.ended {
		if after < e.room && e.room <= last {
			add(e.room, e.ring.Session(), e.started)
		}
	}
	s.listing, s.listed = last != lastName, last
	b = strconv.AppendBool(append(b, `},"more":`...), s.listing)
	if !s.listing {
		if s.settled.missed {
			b = append(b, `,"missed":true`...)
		}
		s.settled = settled{end: s.floor, rev: s.floor}
	}
	s.stream.remote.Charge(len(b))
	return s.sendFrame(append(b, '}'))
}
