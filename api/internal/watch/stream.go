package watch

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"sync/atomic"

	"conclave/api/internal/limit"
	"conclave/api/internal/metrics"
	"conclave/api/internal/presence"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/cluster"
	"conclave/fsm"
)

// pullBytes is about how many bytes of frames a stream takes from the ring at a time.
const pullBytes = 64 << 10

// maxResets is how many resets in a row a watcher gets before it has caught up once. The ring holds as
// much as a snapshot, so more resets mean that the room changes faster than the link can carry. The
// watcher is then closed with 4001, and its client may try again later.
const maxResets = 3

var (
	ErrClosing = errors.New("the connection is closing")
	ErrSlow    = errors.New("the connection is too slow for the changes of this room")

	errNewRights = errors.New("the watcher's rights have changed")
)

// sink is where a stream writes.
type sink interface {
	// Frame writes one frame of docs/websocket.md. rev is the revision that the watcher has reached with it: that of
	// events, of a bookmark or of the last page of a snapshot; 0 for others. Frame may block while the watcher is slow.
	// It does not keep payload.
	Frame(rev uint64, payload []byte) error
}

// Stream sends a watcher all events of a room after Cursor that its filters let through, in the order of revisions. It
// pulls them from the room's ring, and has no queue of its own. One goroutine uses it at a time.
//
// Invariant: the watcher has been sent everything up to Cursor that its filters let through, and nothing beyond it. All
// of that belongs to Session.
type Stream struct {
	hub     *Hub
	node    service.Node
	metrics *metrics.Set
	room    string
	backlog int // how many bytes the watcher may be behind
	out     sink
	remote  limit.Remote

	Work    *limit.Stopwatch // of the goroutine that uses the stream; may be nil
	caller  string           // whose share of the node's memory it takes
	cause   cause            // of the events that it has sent since ChargeAuthor
	holds   holding
	evicted atomic.Bool

	authorPays bool // while FollowDue runs

	// Pinned ends the stream with its session, as for a peer. Otherwise it goes on with the room's next session.
	Pinned  bool
	Session string    // "" until the room has had one
	ring    *fsm.Ring // of Session; nil before the first session, and after one has ended
	Cursor  uint64

	Filters protocol.Filters
	match   *protocol.Matcher // of the filters
	inbox   *Inbox            // of the watcher, for ephemeral messages, which are not in the ring

	presence      *presence.Values
	presenceDue   bool                 // the stream was resumed, and the watcher lacks the current presence values
	earlyPresence []*cluster.Ephemeral // values that wait until the stream has reached the join of their senders

	// Self is the watcher's peer, "" for an observer. Peer is that peer in the last view; it decides which messages are
	// for the watcher.
	Self string
	Peer *fsm.Peer

	Rights *watcherRights // nil if the server wants no tokens: then the watcher sees everything

	options   Options
	watcher   Watcher   // that owns the stream; set with the options
	follower  *follower // nil if the hub wakes the watcher for every change of its room
	selection string    // see selectionKey
	resumedAt uint64    // the watcher has got the values up to this revision on another connection
	viewRev   uint64    // of the view that the stream has last followed

	tallies      []*watchedTally
	peerCount    string // as last sent
	peerCountRev uint64
}

// NewStream makes the stream of a watcher, without filters. The caller must call Close when the watcher ends.
func (h *Hub) NewStream(room string, out sink, in *Inbox, to limit.Remote, by fsm.Caller) *Stream {
	st := &Stream{
		node: h.node, metrics: h.metrics, room: room, backlog: h.cfg.Backlog, out: out, inbox: in, remote: to,
		match: new(protocol.Matcher), presence: h.Presence, hub: h, caller: cmp.Or(by.Address, by.User),
	}
	if h.svc.ChecksTokens() {
		st.Rights = &watcherRights{by: by, needsPolicy: h.svc.NeedsPolicy()}
	}
	return st
}

// Watch replaces the filters, from the cursor on.
func (s *Stream) Watch(fs protocol.Filters) {
	switch {
	case len(s.Filters) == 0 && len(fs) > 0:
		s.metrics.Watchers.Inc()
	case len(s.Filters) > 0 && len(fs) == 0:
		s.metrics.Watchers.Dec()
	}
	s.Filters, s.match, s.selection = fs, fs.Matcher(), ""
	s.inbox.want(s.match)
	if s.follower != nil {
		s.subscribe()
	} else if s.options.Deltas && len(fs) > 0 && s.match.Types&protocol.TypePut == 0 {
		s.joinFeed()
	}
}

// View is the latest view with this stream's session and its ring, both nil if the session is not live.
// The ring is fetched only if the present one is closed: that takes a lock which the goroutine that
// applies the log needs too. The view contains only this room, because it stays in memory while the sink blocks.
func (s *Stream) View() (*fsm.View, *fsm.Session, *fsm.Ring) {
	pinned := ""
	if s.Pinned {
		pinned = s.Session
	}
	v, session, ring := latest(s.node, s.room, s.ring, pinned)
	s.holds.view = 0
	if session != nil {
		s.holds.view = stateBytes(session)
	}
	return v, session, ring
}

// latest implements Stream.View. known is the caller's present ring, or nil. Unless pinned is "", only the session with
// that id counts as live.
func latest(node service.Node, room string, known *fsm.Ring, pinned string) (*fsm.View, *fsm.Session, *fsm.Ring) {
	for {
		v := node.View().OfRoom(room)
		session := v.Session(room)
		if session == nil || pinned != "" && session.ID != pinned {
			return v, nil, nil // if the room has a ring, it is of another session, or of one that is not in v yet
		}
		ring := known
		if ring != nil {
			if closed, _ := ring.Closed(); closed {
				ring = nil
			}
		}
		if ring == nil {
			ring = node.Ring(room)
		}
		// If the session begins or ends at this moment, view and ring may differ. The next view has both.
		if ring != nil && ring.Session() == session.ID {
			return v, session, ring
		}
	}
}

// Resume continues after rev, if the ring still has all events of the session since then.
func (s *Stream) Resume(session string, rev uint64) bool {
	v, live, ring := s.View()
	if live == nil || live.ID != session || rev < ring.Floor() || rev > v.Rev() || !s.Rights.sameSince(v, live, rev) {
		return false
	}
	// The watcher's copy has the rights of v. They may be different when the stream first follows a view.
	if s.Rights.look(v, s.room, live, ring) != nil || s.Rights.memberSince() > rev {
		return false
	}
	s.Session, s.Cursor, s.presenceDue, s.resumedAt = session, rev, true, rev
	s.setRing(ring)
	return true
}

// Add adds filters. It first sends all events up to a view, then calls tell to answer the request, then
// sends the snapshot of what was added.
func (s *Stream) Add(fs protocol.Filters, request uint64, tell func(*fsm.View, *fsm.Session) error) error {
	v, session, err := s.Follow()
	if err != nil {
		return err
	}
	if err := tell(v, session); err != nil || len(fs) == 0 {
		return err
	}
	s.Watch(slices.Concat(s.Filters, fs))
	return s.Snapshot(v, session, fs, request)
}

// Follow sends all events up to the latest view, and returns that view with its session. It fails if the
// sink fails, with ErrSlow, or with a *AccessLost. It is part of a request, such as a resume, whose caller pays for it.
func (s *Stream) Follow() (*fsm.View, *fsm.Session, error) { return s.follow(true) }

// FollowDue is Follow outside a request, so the events' author pays: see ChargeAuthor. Unless all is set, a stream with
// an interval withholds events until its interval is over. The cursor stays before them.
func (s *Stream) FollowDue(all bool) (*fsm.View, *fsm.Session, error) {
	s.authorPays = true
	defer func() { s.authorPays = false }()
	return s.follow(all)
}

func (s *Stream) follow(all bool) (*fsm.View, *fsm.Session, error) {
	for resets := 0; ; resets++ {
		v, session, ring := s.View()
		s.updatePeer(session)
		why, err := s.checkAccess(v, session, ring)
		if err == nil {
			err = s.sendChangedHints()
		}
		var next stretch
		if why == "" && err == nil {
			next = s.skip(v, all || s.cannotWait(ring))
			why, err = s.sendStretch(v, session, ring, next)
		}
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

// updatePeer notes the peer as it is in the present view. A peer that has left gets no more messages.
func (s *Stream) updatePeer(session *fsm.Session) {
	if session != nil && s.Self != "" {
		s.Peer = session.Peer(s.Self)
	}
}

// passes reports whether the watcher gets an event. Only those whom the sender named get a message; an
// observer gets messages that are for everybody.
func (s *Stream) passes(e *fsm.Event) bool {
	if e.To != nil && s.Peer == nil && s.Self != "" {
		return false // it has left; without this it would get messages like an observer
	}
	if s.options.hides(e, s.Self) {
		return false
	}
	// Whoever has asked for kept messages gets all of them, also its own and those from before its join: its list would
	// have gaps otherwise.
	return (s.match.Kept.Passes(e) || s.match.Passes(e) && e.For(s.Peer)) && s.Rights.sees(e)
}

// Send sends the events of a frame that pass. Most watchers get the whole frame, whose bytes are encoded
// once for all.
func (s *Stream) Send(f *fsm.Frame) error {
	s.Rights.reach(f)
	passed, whole := 0, true
	s.inTurn(len(f.Events), func() {
		for _, e := range f.Events {
			if s.passes(e) {
				passed, whole = passed+1, whole && !s.hasValue(e.Replaced) && s.Rights.ownPart(e) == nil
			}
		}
	})
	switch {
	case passed == 0:
		return nil
	case passed == len(f.Events) && whole:
		s.metrics.Frames.Inc()
		return s.out.Frame(f.Rev, f.Encoded(protocol.EncodeFrame))
	}
	return s.sendEvents(f.Rev, len(f.Events), func(yield func([]byte) bool) {
		for _, e := range f.Events {
			if passed < len(f.Events) && !s.passes(e) {
				continue
			}
			b := s.Rights.ownPart(e)
			if b == nil {
				b = s.encoded(f, e)
			}
			if !yield(b) {
				return
			}
		}
	})
}

// Messages sends the messages after a revision, up to v, that pass fs. A new peer's stream begins with a
// snapshot, which has no messages; those sent between its join and the snapshot would be lost.
func (s *Stream) Messages(fs protocol.Filters, after uint64, v *fsm.View) error {
	filters, match, cursor := s.Filters, s.match, s.Cursor
	s.Filters, s.Cursor = fs.OfMessages(), after
	s.match = s.Filters.Matcher()
	// Ignore a reset: the snapshot follows anyway.
	_, err := s.pull(v, stretch{last: v.Rev()})
	s.Rights.shown() // the snapshot shows the view, not the last of these messages
	s.Filters, s.match, s.Cursor = filters, match, cursor
	return err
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

// Bookmark tells the watcher that it has everything up to the cursor.
func (s *Stream) Bookmark() error {
	return s.out.Frame(s.Cursor, append(strconv.AppendUint([]byte(`{"rev":`), s.Cursor, 10), '}'))
}
