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
		st.Rights = &watcherRights{by: by}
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
	if s.Rights.look(v, s.room, live) != nil {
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

// Reset tells the watcher to drop what it has, and sends a new snapshot.
func (s *Stream) Reset(why protocol.Reset) error {
	if err := s.SendReset(why); err != nil {
		return err
	}
	v, session, ring := s.View()
	if err := s.Rights.look(v, s.room, session); err != nil {
		return err
	}
	s.Rights.shown()
	s.Cursor, s.Session, s.resumedAt = v.Rev(), "", 0
	s.setRing(ring)
	if session != nil {
		s.Session = session.ID
	}
	return s.Snapshot(v, session, s.Filters, 0)
}

// Snapshot sends what fs let through of v.
func (s *Stream) Snapshot(v *fsm.View, session *fsm.Session, fs protocol.Filters, request uint64) error {
	snap := snapshot{
		session: session, sight: s.Rights.atView(), match: fs.Matcher(), request: request, rev: v.Rev(), out: s.out,
		remote: s.remote, options: s.options, self: s.Self,
	}
	if session != nil {
		snap.id = session.ID
		s.holds.keep(v.Rev()+1, stateBytes(session)) // a ring that has dropped the next frame has turned over
		defer s.holds.keep(0, 0)
		done, err := s.reserve(snap.pageSize())
		if err != nil {
			return err
		}
		defer done()
	}
	if err := snap.send(); err != nil {
		return err
	}
	s.presenceDue = false
	return s.sendPresence(v, session, snap.match)
}

func (s *Stream) SendReset(why protocol.Reset) error {
	s.metrics.Resets.WithLabelValues(string(why)).Inc()
	return s.out.Frame(0, []byte(`{"reset":"`+why+`"}`))
}

// Bookmark tells the watcher that it has everything up to the cursor.
func (s *Stream) Bookmark() error {
	return s.out.Frame(s.Cursor, append(strconv.AppendUint([]byte(`{"rev":`), s.Cursor, 10), '}'))
}
