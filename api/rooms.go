package api

import (
	"cmp"
	"context"
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/client/wire"
	"conclave/fsm"
)

// The bounds of a session's durations, in ms. maxGrace bounds how long a peer that does not come back keeps its locks.
const (
	maxSessionTime = 24 * 3_600_000
	maxGrace       = 10 * 60_000
	defaultIdle    = 5 * 60_000
)

// consistency says how current a read must be.
type consistency struct {
	stale  bool
	minRev uint64
}

// consistency takes ?consistency= and ?min_rev=.
func (in *input) consistency() (q consistency) {
	switch s, ok := in.text("consistency"); {
	case !ok || s == "linearizable":
	case s == "stale":
		q.stale = true
	default:
		in.refuse("consistency", "must be linearizable or stale")
	}
	q.minRev, _ = in.counter("min_rev")
	return q
}

// view is a view as current as the request wants. A linearizable read needs one round of the leader, which
// many reads share. A stale read needs no leader. Sockets use runReads instead, where one round serves all
// waiting reads.
func (s *Server) view(ctx context.Context, q consistency) (*fsm.View, error) {
	read := s.node.Read
	if q.stale {
		read = func(context.Context) (*fsm.View, error) { return s.node.Stale() }
	}
	v, err := read(ctx)
	if err == nil && v.Rev() < q.minRev {
		return s.node.WaitRev(ctx, q.minRev)
	}
	return v, err
}

// liveSession is the room's session. If want is set, it must be that session.
func liveSession(v *fsm.View, room, want string) (*fsm.Session, error) {
	sess := v.Session(room)
	switch {
	case sess == nil && want == "":
		return nil, fsm.NoSession()
	case want != "" && (sess == nil || sess.ID != want):
		return nil, wire.Errorf(wire.SessionEnded, "session %s has ended", want)
	}
	return sess, nil
}

// seen is a session in a view, as the caller of a request sees it.
type seen struct {
	*fsm.Session
	sight
	view *fsm.View
	by   fsm.Caller
}

// sessionForRead takes the parameters that all reads of a room share, checks the request, and returns the session. may
// refuses callers that may not read what the request is about.
func (s *Server) sessionForRead(in *input, may func(*sight) error) (*seen, error) {
	room, want, q := in.room(), in.session(), in.consistency()
	if err := in.done(); err != nil {
		return nil, err
	}
	ctx := in.request().Context()
	by, err := s.caller(in.request(), room, "")
	if err != nil {
		return nil, err
	}
	v, err := s.view(ctx, q)
	if err != nil {
		return nil, err
	}
	x, err := s.sightOf(v, room, &by)
	if err == nil {
		err = cmp.Or(may(&x), hasRights(&x))
	}
	if err != nil {
		return nil, err
	}
	sess, err := liveSession(v, room, want)
	return &seen{sess, x, v, by}, err
}

// newCommand makes a command from what all writes share. The handler adds what the command does, and
// passes it to do.
func newCommand(in *input, kind fsm.CommandKind) *fsm.Command {
	cmd := &fsm.Command{Kind: kind, Room: in.room(), Session: in.session()}
	in.identify(cmd)
	return cmd
}

// withOpen takes ?open_ms=, with which a write opens a session if the room has none.
func (s *Server) withOpen(in *input, cmd *fsm.Command) *fsm.Command {
	if ms, ok := in.number("open_ms", 1, maxSessionTime); ok {
		cmd.Open = s.openFor(in, "", ms)
	}
	return cmd
}

// openFor returns the settings of the session that a request may open. asked is the profile that it names, if any.
func (s *Server) openFor(in *input, asked string, idle int64) *fsm.Open {
	profile, err := s.profileFor(s.senderOf(in.request()), asked)
	if err != nil && in.fault.err == nil {
		in.fault.err = err
	}
	open, ok := s.newSession(profile, idle)
	if !ok {
		in.refuse("profile", "there is no profile %q", profile)
	}
	return open
}

// profileFor returns the profile of the session that a caller may open. Users of an app cannot choose it: it is that of
// their token.
func (s *Server) profileFor(who *principal, asked string) (profile string, _ *wire.Error) {
	switch id := who.id; {
	case isBackend(id):
		profile = cmp.Or(asked, id.Profile)
	case id == nil: // a peer, whose session is there
	case asked != "" && asked != id.Profile:
		return "", wire.Errorf(wire.Forbidden, "only the token or a server chooses the profile of a session").
			With("action", "profile")
	default:
		profile = id.Profile
	}
	if _, known := s.profiles[who.profile]; profile == "" && known {
		profile = who.profile
	}
	return profile, nil
}

// do checks the request, determines its caller and applies its command. The checks are in the protocol's
// order: form, rights, then the state. A refusal is returned as an error. owner is the name under which
// the caller owns locks.
func (s *Server) do(in *input, cmd *fsm.Command, owner string) (*fsm.Result, error) {
	if err := in.done(); err != nil {
		return nil, err
	}
	by, err := s.caller(in.request(), cmd.Room, owner)
	if err = cmp.Or(err, s.mayAudit(in)); err != nil {
		return nil, err
	}
	cmd.Caller = by
	t, err := s.admit(in.request().Context(), cmd, s.arrivalOf(in, cmd))
	if err != nil {
		return nil, err
	}
	r, err := s.node.Do(in.request().Context(), cmd)
	r = s.hideSession(cmd, r)
	s.settle(cmd, t, r)
	if err := outcome(r, err); err != nil {
		return r, s.explainLocked(in.request().Context(), cmd.Room, err)
	}
	s.auditInRoom(in, cmd, r)
	return r, nil
}

// getRoom answers GET /v1/rooms/{room}.
func (s *Server) getRoom(c *gin.Context, in *input) error {
	x, err := s.sessionForRead(in, seeAll)
	if err != nil {
		return err
	}
	return answer(c, http.StatusOK, x.view.Rev(), encodeRoom(x.Session, x.view.Rev(), x.Counts()))
}

func encodeRoom(sess *fsm.Session, rev uint64, n fsm.Counts) []byte {
	idle := sess.Idle
	if sess.Lasting {
		idle = 0 // it is shown as the silence
	}
	return marshal(wire.Room{
		Room: sess.Room, Session: sess.ID, StartedAt: formatTime(sess.StartedAt), Rev: rev,
		Profile: sess.Profile, Limits: wire.Limits(sess.Limits),
		GraceMs: sess.Grace, LingerMs: sess.Linger, IdleMs: idle, Counts: wire.RoomCounts(n),
		LastingRoom: lastingOf(sess),
	})
}

// putRoom answers PUT /v1/rooms/{room}: it opens a session, optionally with initial entries. If the room
// has a session, nothing changes, except that `lasting` makes it last.
func (s *Server) putRoom(c *gin.Context, in *input) error {
	cmd := newCommand(in, fsm.CommandOpen)
	o := in.object()
	profile, _ := o.str("profile")
	// The session has an idle timeout, so that it ends if nobody joins.
	open := s.openFor(in, profile, defaultIdle)
	life := o.lifetime()
	switch ms, ok := o.number("idle_timeout_ms", 1, maxSessionTime); {
	case ok && life.lasting:
		o.refuse("idle_timeout_ms", "is not possible with lasting; such a session ends after silence_ms")
	case ok && !open.Lasting:
		open.Idle = ms
	}
	if bad := s.setLifetime(open, life, s.senderOf(c.Request)); bad != nil && in.fault.err == nil {
		in.fault.err = bad
	}
	cmd.Open = open
	cmd.Txn = o.initialStores(&open.Limits)
	o.done()
	r, err := s.do(in, cmd, "")
	if err != nil {
		return err
	}
	v := s.node.View()
	sess := v.Session(cmd.Room)
	x, bad := s.sightOf(v, cmd.Room, &cmd.Caller)
	live := sess != nil && sess.ID == r.Session && bad == nil && (r.Created || seeAll(&x) == nil)
	status := http.StatusOK
	switch {
	case r.Created && live: // answer with the session as it was opened, so that a repeat gets the same answer
		return answer(c, http.StatusCreated, r.Rev, encodeRoom(sess, r.Rev, initialCounts(cmd.Txn)))
	case live:
		return answer(c, status, v.Rev(), encodeRoom(sess, v.Rev(), sess.Counts()))
	case r.Created:
		status = http.StatusCreated
	}
	// The session has ended since, so that its limits and counts are not known any more, or the caller may not see
	// them.
	return answer(c, status, r.Rev, marshal(map[string]any{"room": cmd.Room, "session": r.Session, "rev": r.Rev}))
}

// initialStores takes `stores`: the initial entries of a new session, nil if it is absent. It refuses at once what the
// limits of the session could not hold.
func (o *object) initialStores(limits *fsm.Limits) *fsm.Txn {
	// A list of thousands of stores would take longer than the rest of the request. The state machine checks exactly.
	if n := o.count("stores", fsm.DefaultStore); n > limits.Stores {
		o.atMost("stores", limits.Stores, o.count("stores", ""))
	}
	if o.fault.err != nil {
		return nil
	}
	stores := o.object("stores")
	if stores == nil {
		return nil
	}
	t := &fsm.Txn{}
	for _, m := range stores.members {
		store := string(m.name)
		if wrong := badStore(store); wrong != "" {
			stores.refuse(store, "the name of a store %s", wrong)
		}
		entries := stores.object(store)
		if entries == nil {
			return nil
		}
		if entries.atMost("keys_per_store", limits.KeysPerStore, len(entries.members)); o.fault.err != nil {
			return nil
		}
		for _, e := range entries.members {
			key := string(e.name)
			if wrong := badKey(key); wrong != "" {
				entries.refuse(key, "the name of a key %s", wrong)
			}
			t.Then = append(t.Then, fsm.Operation{Kind: fsm.OpPut, Store: store, Key: key, Value: e.raw})
		}
	}
	return t
}

// initialCounts are the counts of a session with these initial entries.
func initialCounts(t *fsm.Txn) fsm.Counts {
	stores := map[string]struct{}{fsm.DefaultStore: {}}
	var n fsm.Counts
	if t != nil {
		for i := range t.Then {
			put := &t.Then[i]
			stores[put.Store] = struct{}{}
			n.Keys, n.Bytes = n.Keys+1, n.Bytes+len(put.Key)+len(put.Value)
		}
	}
	n.Stores = len(stores)
	return n
}

// deleteRoom answers DELETE /v1/rooms/{room}: it ends the session now. With an Idempotency-Key, or if the
// request names the session, a repeat cannot end the next session.
func (s *Server) deleteRoom(c *gin.Context, in *input) error {
	cmd := newCommand(in, fsm.CommandEnd)
	r, err := s.do(in, cmd, "")
	if err != nil {
		return err
	}
	return answer(c, http.StatusOK, r.Rev, revBody(r.Rev)(nil))
}
