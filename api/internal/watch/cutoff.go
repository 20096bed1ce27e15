package watch

import (
	"errors"
	"math"

	"conclave/access"
	"conclave/api/internal/protocol"
	"conclave/fsm"
)

// A stream may lag far behind the view from which it takes its rights. Meanwhile its user may have been removed, or
// removed and added again, and its peer or the session may be gone. So before a stream pulls, it checks that its watcher
// has had a right to be in the room for all the time since the cursor.

// cutoff is the end of the events that a watcher may be sent from its present ring.
type cutoff struct {
	last uint64 // the last revision that it may be sent

	// What follows. With neither, the watcher is a peer that has left, and its stream stays silent.
	lost  *AccessLost
	reset protocol.Reset
}

// MembershipLost returns the error of a stream whose user is no longer a member, and nil for any other error.
func MembershipLost(err error) *AccessLost {
	if lost, ok := errors.AsType[*AccessLost](err); ok && lost.no.IsNotAMember() {
		return lost
	}
	return nil
}

// checkAccess takes the rights as of a view. If the watcher's access has ended or had a break, checkAccess sends the
// events before that, and returns an error or the reason for a reset.
func (s *Stream) checkAccess(v *fsm.View, session *fsm.Session, ring *fsm.Ring) (protocol.Reset, error) {
	w := s.Rights
	switch {
	case w == nil:
		return "", nil
	case w.lost != nil:
		return "", w.lost
	}
	err := w.look(v, s.room, session, ring)
	if err != nil && (MembershipLost(err) == nil || !w.started) {
		return "", err
	}
	end, found := s.findCutoff(v, session, ring, MembershipLost(err))
	if !found {
		return "", nil
	}
	if err := s.sendUntil(v, end.last); err != nil {
		return "", err
	}
	w.shutOut() // the cursor may have passed the removal, so no later call would find it
	if end.lost != nil {
		w.lost = end.lost
		return "", w.lost
	}
	return end.reset, nil
}

// findCutoff returns false if the stream can simply go on. lost is the refusal of the watcher as of v, or nil.
func (s *Stream) findCutoff(v *fsm.View, session *fsm.Session, ring *fsm.Ring, lost *AccessLost) (_ cutoff, found bool) {
	w := s.Rights
	isNewMember := w.now.May.MemberSince() > s.Cursor
	w.listed = lost == nil && !w.gone && s.ring == ring && !isNewMember
	if w.listed && w.at.May.NeedsOnlyKeysOf(&w.now.May) {
		return cutoff{}, false
	}
	state := session // the newest state of the session that the stream's ring belongs to; nil after a restore
	if s.ring != nil && s.ring != ring {
		state = s.ring.Last()
	}
	removal, removed := s.untilRemoval(v, state)
	ban, banned := w.untilBan(state)
	end := cutoff{last: min(removal, ban), lost: lost}
	if !w.gone && s.Self == "" && state != nil && w.at.May.RoleIn(state) != w.at.May.Who.Role {
		end.last = s.Cursor // see newRole
	}
	switch {
	case lost != nil:
		return end, true
	case w.gone && removed && state != nil:
		end.lost = accessLost(fsm.NotAMember())
		return end, true
	case w.gone:
		return end, removed || banned && !w.out
	case len(s.Filters) == 0:
		return end, false
	case s.ring != ring && (session == nil || session.ID != s.Session):
		// The first frames of the next session may be from before the user was added.
		end.reset = protocol.ResetSession
		return end, removed || banned || w.at.May.NeedsMembership() || w.now.May.NeedsMembership()
	}
	end.reset = protocol.ResetPolicy
	return end, removed || isNewMember && (s.ring != ring || !w.now.May.NeedsOnlyKeysOf(&w.at.May))
}

// untilRemoval returns the last revision that the watcher may be sent, if its user has lost a member key since the
// cursor or may have. state is the newest state of the ring's session, or nil.
func (s *Stream) untilRemoval(v *fsm.View, state *fsm.Session) (last uint64, removed bool) {
	may := &s.Rights.at.May
	since, listed := may.ListedIn(state)
	if listed && since <= s.Cursor || s.ring == nil {
		return math.MaxUint64, false
	}
	for after, more := s.Cursor, true; more; {
		var frames []*fsm.Frame
		var ok bool
		if frames, more, ok = s.ring.After(after, v.Rev(), pullBytes); !ok {
			return s.Cursor, true
		}
		for _, f := range frames {
			switch e := may.RemovalIn(f); {
			case e == nil:
				after = f.Rev
			case s.isAuthor(e.By):
				return f.Rev, true
			default:
				return f.Rev - 1, true
			}
		}
	}
	if !listed && state != nil {
		return s.Cursor, true
	}
	return math.MaxUint64, false // one revision has deleted the key and written it again, or a restore has closed the ring
}

// isAuthor reports whether the watcher has made a change itself.
func (s *Stream) isAuthor(by fsm.By) bool {
	return by.Peer == s.Self && by.User == s.Rights.at.May.Who.User && by.Role != access.Server && by.Role != access.Operator
}

// untilBan returns the revision at which the watcher's user was banned from a session, which may be nil.
func (w *watcherRights) untilBan(state *fsm.Session) (last uint64, banned bool) {
	if rev, banned := w.at.May.BannedIn(state); banned {
		return rev, true
	}
	return math.MaxUint64, false
}

// sendUntil sends the events of the present ring up to a revision, as far as the ring still has them.
func (s *Stream) sendUntil(v *fsm.View, last uint64) error {
	next := s.skip(v, true)
	if last == math.MaxUint64 {
		s.holds.counts.Store(next.final)
		defer s.holds.counts.Store(nil)
		if err := s.sendFinalCounts(next.final); err != nil {
			return err
		}
	}
	next.last, next.shared = min(next.last, last), false
	_, err := s.pull(v, next)
	return err
}

// removedSince reports whether this node has removed the watcher's user since v. Ephemeral messages and presence
// values have no place in the order of revisions, so they may be newer than the view that the stream has followed.
func (s *Stream) removedSince(v *fsm.View) bool {
	if s.Rights.memberSince() == 0 {
		return false
	}
	newest := s.node.View()
	if newest.Rev() == v.Rev() {
		return false
	}
	_, listed := s.Rights.now.May.ListedIn(newest.Session(s.room))
	return !listed
}
