package watch

import (
	"cmp"
	"errors"

	"conclave/api/internal/protocol"
	"conclave/fsm"
)

// pullBytes is about how many bytes of frames a stream takes from the ring at a time.
const pullBytes = 64 << 10

// Follow sends all events up to the latest view, and returns that view with its session. It fails if the
// sink fails, with ErrSlow, or with a *AccessLost.
func (s *Stream) Follow() (*fsm.View, *fsm.Session, error) { return s.FollowDue(true) }

// FollowDue is Follow. But unless all is set, a stream with an interval withholds events until its interval is over.
// The cursor stays before them.
func (s *Stream) FollowDue(all bool) (*fsm.View, *fsm.Session, error) {
	for resets := 0; ; resets++ {
		v, session, ring := s.View()
		s.updatePeer(session)
		if err := s.Rights.look(v, s.room, session); err != nil {
			return nil, nil, err
		}
		next := s.skip(v, all || s.cannotWait(ring))
		why, err := s.sendStretch(v, session, ring, next)
		switch {
		case err != nil:
			return nil, nil, err
		case why == "":
			return v, session, s.arrive(v, session, next.reached)
		case resets == maxResets:
			return nil, nil, ErrSlow
		}
		if err := s.Reset(why); err != nil {
			return nil, nil, err
		}
	}
}

// cannotWait reports whether withheld events are due before their interval is over, because the stream goes on with
// another ring or with other rights.
func (s *Stream) cannotWait(ring *fsm.Ring) bool {
	return s.ring != ring || s.follower != nil && (s.Rights.newRole() || s.Rights.changed())
}

// sendStretch sends the events of a stretch, from the present ring and then from that of v. It returns the reason if
// the watcher needs a reset instead of the rest.
func (s *Stream) sendStretch(
	v *fsm.View, session *fsm.Session, ring *fsm.Ring, next stretch,
) (why protocol.Reset, err error) {
	if next.final != nil {
		s.holds.counts.Store(next.final)
		defer s.holds.counts.Store(nil)
	}
	if err := s.sendFinalCounts(next.final); err != nil {
		return "", err
	}
	if s.Rights.newRole() && len(s.Filters) > 0 {
		return protocol.ResetPolicy, nil
	}
	why, err = s.pullWithinRights(v, session, next)
	if why == "" && err == nil && s.ring != ring {
		if why, err = s.switchRing(session, ring); why == "" && err == nil {
			why, err = s.pullWithinRights(v, session, next)
		}
	}
	if why == "" && err == nil && s.Rights.changed() && len(s.Filters) > 0 {
		why = protocol.ResetPolicy
	}
	return why, err
}

// arrive notes that the watcher has all that is due of v, and sends the presence values that it lacks.
func (s *Stream) arrive(v *fsm.View, session *fsm.Session, reached uint64) error {
	s.Rights.shown()
	s.Cursor, s.viewRev = max(s.Cursor, reached), v.Rev()
	if !s.presenceDue {
		return nil
	}
	s.presenceDue = false
	return s.sendPresence(v, session, s.match)
}

// pullWithinRights is pull, but ends with a reset where the watcher's rights change. If it got later events first, and
// lost its connection before the reset, it would resume after the change with a copy from before it. The last events
// of a session or of a peer are all sent, because nobody can resume after them.
func (s *Stream) pullWithinRights(v *fsm.View, session *fsm.Session, next stretch) (protocol.Reset, error) {
	next.withinRights = session != nil && session.ID == s.Session && s.Rights.mayChange(v, s.Peer, s.Cursor)
	why, err := s.pull(v, next)
	if errors.Is(err, errNewRights) {
		return protocol.ResetPolicy, nil
	}
	return why, err
}

// pull sends the events that the ring has of a stretch, which ends no later than v.
func (s *Stream) pull(v *fsm.View, next stretch) (protocol.Reset, error) {
	if s.ring == nil || len(s.Filters) == 0 || s.follower != nil && next.last <= s.Cursor {
		return "", nil
	}
	if err := s.pullMissed(next); err != nil {
		return "", err
	}
	bytes, backlog := pullBytes, s.ring.Backlog
	if s.options.Interval > 0 {
		bytes = mergeBytes
	}
	if s.options.Deltas || s.options.Interval > 0 {
		backlog = s.ring.ChangedBacklog
	}
	for more := true; more; {
		var frames []*fsm.Frame
		var ok bool
		if frames, more, ok = s.ring.After(s.Cursor, next.last, bytes); !ok {
			return protocol.ResetSlow, nil
		}
		// The first frame does not count: a watcher that is up to date must get any frame, however large.
		if len(frames) > 0 && s.tooFarBehind(backlog(frames[0].Rev), v) {
			return protocol.ResetSlow, nil
		}
		if err := s.sendPart(frames, next); err != nil {
			return "", err
		}
	}
	return "", nil
}

// sendPart sends some frames of a stretch.
func (s *Stream) sendPart(frames []*fsm.Frame, of stretch) error {
	if of.withinRights {
		if n, changes := s.Rights.untilChange(frames); changes {
			return cmp.Or(s.sendFrames(frames[:n], false), errNewRights)
		}
	}
	return s.sendFrames(frames, of.shared)
}

// sendFrames sends frames and moves the cursor past them.
func (s *Stream) sendFrames(frames []*fsm.Frame, shared bool) error {
	if len(frames) == 0 {
		return nil
	}
	events := 0
	for _, f := range frames {
		events += len(f.Events)
	}
	s.inTurn(events, func() { s.holds.keep(frames[0].Rev, s.holds.view+s.cause.noteFrames(frames)) })
	defer s.holds.keep(0, 0)
	if s.options.Interval > 0 {
		return s.sendMerged(frames, shared)
	}
	for _, f := range frames {
		if err := s.Send(f); err != nil {
			return err
		}
		s.Cursor = f.Rev
	}
	return nil
}

// tooFarBehind reports whether a backlog exceeds both the bound and the size of the snapshot that would
// replace it.
func (s *Stream) tooFarBehind(backlog int, v *fsm.View) bool {
	if backlog <= s.backlog {
		return false
	}
	session := v.Session(s.room)
	return session == nil || backlog > session.SnapshotBytes()
}

// switchRing continues with another ring after the end of the present one: the ring of the room's next
// session, or that of a restored state. A nil ring means that there is no session now.
func (s *Stream) switchRing(session *fsm.Session, ring *fsm.Ring) (protocol.Reset, error) {
	restored := false
	if s.ring != nil {
		_, restored = s.ring.Closed()
	}
	switch {
	case len(s.Filters) == 0: // without filters nothing was sent, so nothing can be missing
		s.setRing(ring)
		if session != nil {
			s.Session = session.ID
		}
		return "", nil
	case session != nil && session.ID == s.Session:
		if ring.Floor() > s.Cursor {
			return protocol.ResetRestored, nil
		}
		s.setRing(ring)
		return "", nil
	case restored:
		return protocol.ResetRestored, nil
	case session == nil:
		s.setRing(nil)
		return "", nil
	case ring.Floor() > s.Cursor && ring.Floor() >= session.StartedRev:
		return protocol.ResetSession, nil
	}
	// The ring has all events of the new session, so an empty snapshot is enough.
	before := s.Session
	s.Session = session.ID
	s.setRing(ring)
	if before == "" {
		return "", nil
	}
	if err := s.SendReset(protocol.ResetSession); err != nil {
		return "", err
	}
	page := snapshot{id: session.ID, rev: s.Cursor, out: s.out, remote: s.remote}
	return "", page.send()
}
