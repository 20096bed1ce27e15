package watch

import (
	"errors"
	"maps"
	"slices"

	"conclave/access"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/fsm"
)

// watcherRights are the rights of a watcher. They can change in the middle of its stream: with its role, and with the
// policy of the room. Each event is judged by the rights as of its revision. If the watcher sees something else
// afterwards, it gets a reset and a new snapshot.
//
// All methods accept nil: on a server without tokens everybody sees everything.
type watcherRights struct {
	by          fsm.Caller
	needsPolicy bool // the built-in roles do not apply when the room's policy is deleted
	started     bool
	gone        bool          // the peer has left, so the watcher sees no later event
	now         service.Sight // as of the latest view
	at          service.Sight // as of the last frame
	had         service.Sight // with which the watcher's snapshot was made
	moved       bool          // some frames were filtered with other rights than those of the snapshot
	hinted      *fsm.Rights   // the watcher has the hints of these rights; nil if it gets none

	since, policiesRev uint64 // the revision from which now is unchanged; the PoliciesRev of its view

	lookedIn *fsm.Ring // of the session of which now was taken
	lookedAt uint64    // the revision at which it was taken

	listed bool        // the member keys that now needs have existed since the stream's cursor
	out    bool        // the watcher sees nothing of further frames, until it gets a snapshot
	lost   *AccessLost // the user is no longer a member, and has been sent the events before that
}

// AccessLost is the error of a stream whose watcher may not watch any more.
type AccessLost struct {
	Code int // the close code
	no   *fsm.Refusal
}

func (e *AccessLost) Error() string { return e.no.Message }

// accessLost returns the error for a refused watcher.
func accessLost(no *fsm.Refusal) *AccessLost {
	switch {
	case no.Code == fsm.CodeUnauthenticated:
		return &AccessLost{wire.CloseUnauthenticated, no}
	case no.Details.Reason == "barred":
		return &AccessLost{wire.CloseRemoved, no}
	}
	return &AccessLost{wire.CloseForbidden, no}
}

// look takes the rights as of a view. session is the one in which the watcher is, nil if it has ended, and ring is
// its ring.
func (w *watcherRights) look(v *fsm.View, room string, session *fsm.Session, ring *fsm.Ring) error {
	if w == nil {
		return nil
	}
	w.gone = w.by.Kind == fsm.CallerPeer && (session == nil || session.Peer(w.by.Peer) == nil)
	if w.gone && w.started {
		w.now.May = fsm.NoRights() // but the events until its end are still for the peer
		w.lookedIn = nil
		if no := v.RefuseRevoked(w.at.May.Who.User, w.at.May.Token()); no != nil {
			return accessLost(no)
		}
		return nil
	}
	var known *fsm.Rights
	if ring != nil && ring == w.lookedIn && ring.LastUnlisting() <= w.lookedAt && w.policiesRev == v.PoliciesRev() {
		known = &w.now.May
	}
	may, no := v.RightsAgain(room, &w.by, known)
	if no != nil && (!no.IsNotAMember() || !w.started) {
		return accessLost(no)
	}
	isUser := may.Who.Role != access.Server && may.Who.Role != access.Operator
	if w.needsPolicy && may.Bound() && may.IsUnder(nil) && isUser {
		return accessLost(&fsm.Refusal{Code: fsm.CodeForbidden, Message: "the room's policy was deleted"})
	}
	if was := &w.now.May.Who; w.policiesRev != v.PoliciesRev() || was.Role != may.Who.Role ||
		!maps.Equal(was.Vars, may.Who.Vars) {
		w.since, w.policiesRev = v.Rev(), v.PoliciesRev()
	}
	w.now, w.since = service.Sight{May: may, Self: w.by.Peer}, max(w.since, may.MemberSince())
	w.lookedIn, w.lookedAt = ring, v.Rev()
	if err := service.Observe(&w.now); err != nil {
		no, _ := errors.AsType[*fsm.Refusal](err)
		return accessLost(no)
	}
	if no != nil { // last, because only a former member is still sent the events before the refusal
		return accessLost(no)
	}
	if !w.started {
		w.started, w.at, w.had = true, w.now, w.now // also for a peer that is gone: the zero value would allow everything
	}
	return nil
}

// memberSince is fsm.Rights.MemberSince, as of the latest view.
func (w *watcherRights) memberSince() uint64 {
	if w == nil {
		return 0
	}
	return w.now.May.MemberSince()
}

// PeerIsGone reports whether the watcher was a peer that is gone.
func (w *watcherRights) PeerIsGone() bool { return w != nil && w.gone }

// reach takes the rights as of a frame.
func (w *watcherRights) reach(f *fsm.Frame) {
	if w == nil || w.out || !w.at.May.Bound() {
		return
	}
	same := w.at.May.IsUnder(f.Policy)
	may := w.at.May.Under(f.Policy)
	for _, e := range f.Events {
		if e.Type == fsm.EventPeer && e.Peer.ID == w.at.Self {
			if may = fsm.PeerRights(e.Peer, f.Policy); e.State == "left" {
				may = fsm.NoRights()
			}
			same = false
		}
	}
	switch {
	case same:
	case may.NeedsOnlyKeysOf(&w.at.May), w.listed && may.NeedsOnlyKeysOf(&w.now.May):
		w.at.May = may
		w.moved = w.moved || !may.SeesOwnAlike(&w.had.May)
	default: // nothing tells whether the user had the member key that this role or policy needs
		w.shutOut()
	}
}

// shutOut hides all further frames from the watcher.
func (w *watcherRights) shutOut() { w.at.May, w.out, w.moved = fsm.NoRights(), true, true }

// mayChange reports whether the rights may change in the frames after a revision and up to v. p is the watcher's peer.
func (w *watcherRights) mayChange(v *fsm.View, p *fsm.Peer, rev uint64) bool {
	return w != nil && !w.gone && (w.changed() || v.PoliciesRev() > rev || p != nil && p.Since > rev)
}

// untilChange reports whether the watcher comes to see something else within frames, and how many it is sent before
// its reset. A peer is still sent the frame that tells it of its new role: see sameSince.
func (w *watcherRights) untilChange(frames []*fsm.Frame) (n int, changes bool) {
	ahead := *w
	for i, f := range frames {
		if ahead.reach(f); !ahead.moved {
			continue
		}
		if slices.ContainsFunc(f.Events, func(e *fsm.Event) bool {
			return e.Type == fsm.EventPeer && e.Peer.ID == w.at.Self && e.Peer.Since == f.Rev
		}) {
			return i + 1, true
		}
		return i, true
	}
	return len(frames), false
}

// sees reports whether the watcher may see an event of the last frame, or its own part of it.
func (w *watcherRights) sees(e *fsm.Event) bool {
	return w == nil || !w.out && (w.at.SeesEvent(e) || w.at.OwnEvent(e) != nil)
}

// ownPart returns the encoding of an event of the last frame of which the watcher sees only its own part, otherwise nil.
func (w *watcherRights) ownPart(e *fsm.Event) []byte {
	if w == nil {
		return nil
	}
	if own := w.at.OwnEvent(e); own != nil && !w.at.SeesEvent(e) {
		return protocol.AppendEvent(nil, own)
	}
	return nil
}

// newRole reports whether an observer's role has changed since the last frame. Unlike a peer, an observer has no event
// that marks the revision of the change, so it gets a new snapshot instead of the events in between.
func (w *watcherRights) newRole() bool {
	return w != nil && w.by.Kind != fsm.CallerPeer && w.now.May.Who.Role != w.at.May.Who.Role
}

// changed reports whether the watcher needs a new snapshot.
func (w *watcherRights) changed() bool {
	return w != nil && !w.gone && (w.moved || !w.now.May.SeesOwnAlike(&w.had.May))
}

// shown notes that the watcher has all that it may see as of the latest view.
func (w *watcherRights) shown() {
	if w != nil && !w.gone {
		w.at, w.had, w.moved, w.out = w.now, w.now, false, false
	}
}

// atView returns what the watcher sees of the latest view.
func (w *watcherRights) atView() service.Sight {
	if w == nil {
		return service.Sight{}
	}
	return w.now
}

// atFrame returns what the watcher sees as of the last frame.
func (w *watcherRights) atFrame() service.Sight {
	if w == nil {
		return service.Sight{}
	}
	return w.at
}

// sameSince reports whether the watcher has had the same rights since a revision, as far as the state tells. Then it
// can continue from there.
func (w *watcherRights) sameSince(v *fsm.View, session *fsm.Session, rev uint64) bool {
	if w == nil {
		return true
	}
	p := session.Peer(w.by.Peer)
	if p == nil { // the state does not tell since when an observer has its role
		return v.PoliciesRev() <= rev && !session.GaveRole(w.by.User) && !session.RoleEndedAfter(rev)
	}
	// A peer that has got just as far as its new role may have missed the reset that follows.
	return v.PoliciesRev() <= rev && (p.Since < rev || p.Since == rev && rev == p.JoinedRev)
}
