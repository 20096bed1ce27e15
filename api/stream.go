package api

import (
	"context"
	"errors"
	"slices"
	"strconv"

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
	errClosing = errors.New("the connection is closing")
	errSlow    = errors.New("the connection is too slow for the changes of this room")
)

// sink is where a stream writes.
type sink interface {
	// frame writes one frame of docs/api.md, "WebSocket". rev is the revision that the watcher has reached with it:
	// that of events, of a bookmark or of the last page of a snapshot; 0 for others. frame may block while the watcher
	// is slow. It does not keep payload.
	frame(rev uint64, payload []byte) error
}

// reset is the reason why a watcher must drop the state that it has; "" means that it need not.
type reset string

const (
	resetCompacted reset = "compacted"
	resetSession   reset = "session"
	resetRestored  reset = "restored"
	resetSlow      reset = "slow"
	resetPolicy    reset = "policy"
)

// stream sends a watcher all events of a room after cursor that its filters let through, in the order of
// revisions. It pulls them from the room's ring, and has no queue of its own. One goroutine uses it at a
// time.
//
// Invariant: the watcher has been sent everything up to cursor that its filters let through, and nothing
// beyond it. What it has is of session.
type stream struct {
	node    Node
	metrics *metrics
	room    string
	backlog int // how many bytes the watcher may be behind
	out     sink
	remote  remote

	// pinned ends the stream with its session, as for a peer. Otherwise it goes on with the room's next session.
	pinned  bool
	session string    // "" until the room has had one
	ring    *fsm.Ring // of session; nil before the first session, and after one has ended
	cursor  uint64

	filters filters
	match   *matcher // of the filters
	inbox   *inbox   // of the watcher, for ephemeral messages, which are not in the ring

	presence      *presence
	presenceDue   bool                 // the stream was resumed, and the watcher lacks the current presence values
	earlyPresence []*cluster.Ephemeral // values that wait until the stream has reached the join of their senders

	// self is the watcher's peer, "" for an observer. peer is that peer in the last view; it decides which messages
	// are for the watcher.
	self string
	peer *fsm.Peer

	rights *watcherRights // nil if the server wants no tokens: then the watcher sees everything
}

// stream makes the stream of a watcher, without filters. The caller must remove all filters (watch(nil))
// when the watcher ends.
func (s *Server) stream(room string, out sink, in *inbox, to remote, by fsm.Caller) *stream {
	st := &stream{
		node: s.node, metrics: s.metrics, room: room, backlog: s.cfg.Backlog, out: out, inbox: in, remote: to,
		match: new(matcher), presence: s.hub.presence,
	}
	if s.checksTokens() {
		st.rights = &watcherRights{by: by}
	}
	return st
}

// watch replaces the filters, from the cursor on.
func (s *stream) watch(fs filters) {
	switch {
	case len(s.filters) == 0 && len(fs) > 0:
		s.metrics.watchers.Inc()
	case len(s.filters) > 0 && len(fs) == 0:
		s.metrics.watchers.Dec()
	}
	s.filters, s.match = fs, fs.matcher()
	s.inbox.want(s.match)
}

// view is the latest view with this stream's session and its ring, both nil if the session is not live.
// The ring is fetched only if the present one is closed: that takes a lock which the goroutine that
// applies the log needs too.
func (s *stream) view() (*fsm.View, *fsm.Session, *fsm.Ring) {
	for {
		v := s.node.View()
		session := v.Session(s.room)
		if session == nil || s.pinned && session.ID != s.session {
			return v, nil, nil // if the room has a ring, it is of another session, or of one that is not in v yet
		}
		ring := s.ring
		if ring != nil {
			if closed, _ := ring.Closed(); closed {
				ring = nil
			}
		}
		if ring == nil {
			ring = s.node.Ring(s.room)
		}
		// If the session begins or ends at this moment, view and ring may differ. The next view has both.
		if ring != nil && ring.Session() == session.ID {
			return v, session, ring
		}
	}
}

// resume continues after rev, if the ring still has all events of the session since then.
func (s *stream) resume(session string, rev uint64) bool {
	v, live, ring := s.view()
	if live == nil || live.ID != session || rev < ring.Floor() || rev > v.Rev() || !s.rights.sameSince(v, live, rev) {
		return false
	}
	s.session, s.ring, s.cursor, s.presenceDue = session, ring, rev, true
	return true
}

// add adds filters. It first sends all events up to a view, then calls tell to answer the request, then
// sends the snapshot of what was added.
func (s *stream) add(fs filters, request uint64, tell func(*fsm.View, *fsm.Session) error) error {
	v, session, err := s.follow()
	if err != nil {
		return err
	}
	if err := tell(v, session); err != nil || len(fs) == 0 {
		return err
	}
	s.watch(slices.Concat(s.filters, fs))
	return s.snapshot(v, session, fs, request)
}

// follow sends all events up to the latest view, and returns that view with its session. It fails if the
// sink fails, with errSlow, or with a *cutOff.
func (s *stream) follow() (*fsm.View, *fsm.Session, error) {
	for resets := 0; ; resets++ {
		v, session, ring := s.view()
		s.updatePeer(session)
		if err := s.rights.look(v, s.room, session); err != nil {
			return nil, nil, err
		}
		why, err := resetPolicy, error(nil)
		if !s.rights.newRole() || len(s.filters) == 0 {
			why, err = s.pull(v)
		}
		if why == "" && err == nil && s.ring != ring {
			if why, err = s.switchRing(session, ring); why == "" && err == nil {
				why, err = s.pull(v)
			}
		}
		if why == "" && err == nil && s.rights.changed() && len(s.filters) > 0 {
			why = resetPolicy
		}
		switch {
		case err != nil:
			return nil, nil, err
		case why == "":
			s.rights.shown()
			s.cursor = v.Rev()
			if s.presenceDue {
				s.presenceDue, err = false, s.sendPresence(v, session, s.match)
			}
			return v, session, err
		case resets == maxResets:
			return nil, nil, errSlow
		}
		if err := s.reset(why, 0); err != nil {
			return nil, nil, err
		}
	}
}

// pull sends the events that the ring has up to v.
func (s *stream) pull(v *fsm.View) (reset, error) {
	if s.ring == nil || len(s.filters) == 0 {
		return "", nil
	}
	for more := true; more; {
		var frames []*fsm.Frame
		var ok bool
		if frames, more, ok = s.ring.After(s.cursor, v.Rev(), pullBytes); !ok {
			return resetSlow, nil
		}
		// The first frame does not count: a watcher that is up to date must get any frame, however large.
		if len(frames) > 0 && s.tooFarBehind(s.ring.Backlog(frames[0].Rev), v) {
			return resetSlow, nil
		}
		for _, f := range frames {
			if err := s.send(f); err != nil {
				return "", err
			}
			s.cursor = f.Rev
		}
	}
	return "", nil
}

// tooFarBehind reports whether a backlog exceeds both the bound and the size of the snapshot that would
// replace it.
func (s *stream) tooFarBehind(backlog int, v *fsm.View) bool {
	if backlog <= s.backlog {
		return false
	}
	session := v.Session(s.room)
	return session == nil || backlog > session.SnapshotBytes()
}

// updatePeer notes the peer as it is in the present view. A peer that has left gets no more messages.
func (s *stream) updatePeer(session *fsm.Session) {
	if session != nil && s.self != "" {
		s.peer = session.Peer(s.self)
	}
}

// passes reports whether the watcher gets an event. Only those whom the sender named get a message; an
// observer gets messages that are for everybody.
func (s *stream) passes(e *fsm.Event) bool {
	if e.To != nil && s.peer == nil && s.self != "" {
		return false // it has left; without this it would get messages like an observer
	}
	return s.match.passes(e) && e.For(s.peer) && s.rights.sees(e)
}

// send sends the events of a frame that pass. Most watchers get the whole frame, whose bytes are encoded
// once for all.
func (s *stream) send(f *fsm.Frame) error {
	s.rights.reach(f)
	passed := 0
	for _, e := range f.Events {
		if s.passes(e) {
			passed++
		}
	}
	switch passed {
	case 0:
		return nil
	case len(f.Events):
		s.metrics.frames.Inc()
		return s.out.frame(f.Rev, f.Encoded(encodeFrame))
	}
	done, bad := s.remote.reserve(context.Background(), f.Size())
	if bad != nil {
		return errSlow
	}
	defer done()
	buf := takeBuffer(0)
	b := append(*buf, `{"events":[`...)
	start := len(b)
	for _, e := range f.Events {
		if !s.passes(e) {
			continue
		}
		if len(b) > start {
			b = append(b, ',')
		}
		b = append(b, encodedEvent(f, e)...)
	}
	b = append(appendNumber(append(b, ']'), "rev", f.Rev), '}')
	defer giveBuffer(buf, b)
	s.metrics.frames.Inc()
	return s.out.frame(f.Rev, b)
}

// messages sends the messages after a revision, up to v, that pass fs. A new peer's stream begins with a
// snapshot, which has no messages; those sent between its join and the snapshot would be lost.
func (s *stream) messages(fs filters, after uint64, v *fsm.View) error {
	filters, match, cursor := s.filters, s.match, s.cursor
	s.filters, s.cursor = fs.ofMessages(), after
	s.match = s.filters.matcher()
	// Ignore a reset: the snapshot follows anyway.
	_, err := s.pull(v)
	s.rights.shown() // the snapshot shows the view, not the last of these messages
	s.filters, s.match, s.cursor = filters, match, cursor
	return err
}

// switchRing continues with another ring after the end of the present one: the ring of the room's next
// session, or that of a restored state. A nil ring means that there is no session now.
func (s *stream) switchRing(session *fsm.Session, ring *fsm.Ring) (reset, error) {
	restored := false
	if s.ring != nil {
		_, restored = s.ring.Closed()
	}
	switch {
	case len(s.filters) == 0: // without filters nothing was sent, so nothing can be missing
		s.ring = ring
		if session != nil {
			s.session = session.ID
		}
		return "", nil
	case session != nil && session.ID == s.session:
		if ring.Floor() > s.cursor {
			return resetRestored, nil
		}
		s.ring = ring
		return "", nil
	case restored:
		return resetRestored, nil
	case session == nil:
		s.ring = nil
		return "", nil
	case ring.Floor() > s.cursor && ring.Floor() >= session.StartedRev:
		return resetSession, nil
	}
	// The ring has all events of the new session, so an empty snapshot is enough.
	before := s.session
	s.session, s.ring = session.ID, ring
	if before == "" {
		return "", nil
	}
	if err := s.sendReset(resetSession); err != nil {
		return "", err
	}
	page := snapshot{id: session.ID, rev: s.cursor, out: s.out, remote: s.remote}
	return "", page.send()
}

// reset tells the watcher to drop what it has, and sends a new snapshot. request is the id of the request
// that it answers, 0 for none.
func (s *stream) reset(why reset, request uint64) error {
	if err := s.sendReset(why); err != nil {
		return err
	}
	v, session, ring := s.view()
	if err := s.rights.look(v, s.room, session); err != nil {
		return err
	}
	s.rights.shown()
	s.ring, s.cursor, s.session = ring, v.Rev(), ""
	if session != nil {
		s.session = session.ID
	}
	return s.snapshot(v, session, s.filters, request)
}

// snapshot sends what fs let through of v.
func (s *stream) snapshot(v *fsm.View, session *fsm.Session, fs filters, request uint64) error {
	snap := snapshot{
		session: session, sight: s.rights.sight(), match: fs.matcher(), request: request, rev: v.Rev(), out: s.out,
		remote: s.remote,
	}
	if session != nil {
		snap.id = session.ID
		done, bad := s.remote.reserve(context.Background(), snap.pageSize())
		if bad != nil {
			return errSlow
		}
		defer done()
	}
	if err := snap.send(); err != nil {
		return err
	}
	s.presenceDue = false
	return s.sendPresence(v, session, snap.match)
}

func (s *stream) sendReset(why reset) error {
	s.metrics.resets.WithLabelValues(string(why)).Inc()
	return s.out.frame(0, []byte(`{"reset":"`+why+`"}`))
}

// bookmark tells the watcher that it has everything up to the cursor.
func (s *stream) bookmark() error {
	return s.out.frame(s.cursor, append(strconv.AppendUint([]byte(`{"rev":`), s.cursor, 10), '}'))
}
