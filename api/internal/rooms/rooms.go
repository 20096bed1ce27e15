package rooms

import (
	"cmp"
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/fsm"
)

// GetRoom answers GET /v1/rooms/{room}.
func (s *Handlers) GetRoom(c *gin.Context, in *web.Input) error {
	x, err := s.front.SessionForRead(in, service.SeeAll)
	if err != nil {
		return err
	}
	room := s.wireRoom(in, x.Session, x.View.Rev(), x.Counts())
	if at := x.View.EndsAt(x.Session); at != 0 && x.SeesPeer("") { // it tells that nobody is there
		room.EndsAt = protocol.FormatTime(at)
	}
	return web.Answer(c, http.StatusOK, x.View.Rev(), protocol.Marshal(room))
}

// limitsFor returns the limits that apply to the sender of a request, in a session with these settings.
func (s *Handlers) limitsFor(in *web.Input, profile fsm.Limits, lasting bool) fsm.Limits {
	who, v := s.front.SenderOf(in.Request()), s.node.View()
	asPeer := fsm.Caller{Kind: fsm.CallerPeer, Peer: who.PeerID()}
	if who.IsBackend() && !who.IsPeer() || v.BackendPeer(v.Session(in.Room()), &asPeer) != nil {
		return v.BackendLimits(in.Room(), profile, lasting)
	}
	return profile
}

func (s *Handlers) wireRoom(in *web.Input, sess *fsm.Session, rev uint64, n fsm.Counts) wire.Room {
	idle := sess.Idle
	if sess.Lasting {
		idle = 0 // it is shown as the silence
	}
	return wire.Room{
		Room: sess.Room, Session: sess.ID, StartedAt: protocol.FormatTime(sess.StartedAt), Rev: rev,
		Profile: sess.Profile, Limits: wire.Limits(s.limitsFor(in, sess.Limits, sess.Lasting)),
		GraceMs: sess.Grace, LingerMs: sess.Linger, IdleMs: idle, Counts: wire.RoomCounts(n),
		LastingRoom: protocol.LastingOf(sess),
	}
}

// PutRoom answers PUT /v1/rooms/{room}: it opens a session, optionally with initial entries. If the room
// has a session, nothing changes, except that `lasting` makes it last, and `raise` and `keep` apply.
func (s *Handlers) PutRoom(c *gin.Context, in *web.Input) error {
	cmd := web.NewCommand(in, fsm.CommandOpen)
	o := in.Object()
	profile, _ := o.Str("profile")
	// The session has an idle timeout, so that it ends if nobody joins.
	var open *fsm.Open
	if o.Flag("raise") {
		open = s.raiseTo(in, profile)
	} else {
		open = s.front.OpenFor(in, profile, protocol.DefaultIdle)
	}
	life := o.Lifetime()
	switch ms, ok := o.Number("idle_timeout_ms", 1, protocol.MaxSessionTime); {
	case ok && life.Lasting:
		o.Refuse("idle_timeout_ms", "is not possible with lasting; such a session ends after silence_ms")
	case ok && !open.Lasting:
		open.Idle = ms
	}
	if bad := s.svc.SetLifetime(open, life, s.front.SenderOf(c.Request)); bad != nil && in.Fault.Err == nil {
		in.Fault.Err = bad
	}
	cmd.Open, open.Keep = open, o.Keep()
	cmd.Txn = initialStores(o, s.limitsFor(in, open.Limits, open.Lasting))
	o.Done()
	r, err := s.front.Do(in, cmd, "")
	if err != nil {
		return err
	}
	v := s.node.View()
	sess := v.Session(cmd.Room)
	x, bad := s.svc.SightOf(v, cmd.Room, &cmd.Caller)
	live := sess != nil && sess.ID == r.Session && bad == nil && (r.Created || service.SeeAll(&x) == nil)
	status := http.StatusOK
	switch {
	case r.Created && live: // answer with the session as it was opened, so that a repeat gets the same answer
		room := s.wireRoom(in, sess, r.Rev, initialCounts(cmd.Txn))
		return web.Answer(c, http.StatusCreated, r.Rev, protocol.Marshal(room))
	case live:
		return web.Answer(c, status, v.Rev(), protocol.Marshal(s.wireRoom(in, sess, v.Rev(), sess.Counts())))
	case r.Created:
		status = http.StatusCreated
	}
	// The session has ended since, so that its limits and counts are not known any more, or the caller may not see
	// them.
	return web.Answer(c, status, r.Rev,
		protocol.Marshal(map[string]any{"room": cmd.Room, "session": r.Session, "rev": r.Rev}))
}

// raiseTo returns the settings of a request with `raise`. The state machine compares the profile with the policy's,
// because this node may not know the newest policy yet.
func (s *Handlers) raiseTo(in *web.Input, profile string) *fsm.Open {
	open, known := s.svc.NewSession(profile, protocol.DefaultIdle)
	switch {
	case profile == "":
		in.Refuse("raise", "needs a profile")
	case !s.front.SenderOf(in.Request()).IsBackend():
		in.Fault.Err = cmp.Or(in.Fault.Err,
			wire.Errorf(wire.Forbidden, "only a server raises the limits of a room").With("action", "profile"))
	case !known:
		in.Refuse("profile", "there is no profile %q", profile)
	}
	open.Raise = true
	return open
}

// initialStores takes `stores`: the initial entries of a new session, nil if it is absent. It refuses at once what the
// limits of the session could not hold.
func initialStores(o *protocol.Object, limits fsm.Limits) *fsm.Txn {
	// A list of thousands of stores would take longer than the rest of the request. The state machine checks exactly.
	if n := o.Count("stores", fsm.DefaultStore); n > limits.Stores {
		o.AtMost("stores", limits.Stores, o.Count("stores", ""))
	}
	if o.Fault.Err != nil {
		return nil
	}
	stores := o.Object("stores")
	if stores == nil {
		return nil
	}
	t := &fsm.Txn{}
	for _, m := range stores.Members {
		store := string(m.Name)
		if wrong := protocol.BadStore(store); wrong != "" {
			stores.Refuse(store, "the name of a store %s", wrong)
		}
		entries := stores.Object(store)
		if entries == nil {
			return nil
		}
		if limits.KeysPerStore > fsm.MaxStoreKeys {
			entries.AtMost("command_keys", fsm.MaxStoreKeys, len(entries.Members))
		}
		if entries.AtMost("keys_per_store", limits.KeysPerStore, len(entries.Members)); o.Fault.Err != nil {
			return nil
		}
		for _, e := range entries.Members {
			key := string(e.Name)
			if wrong := protocol.BadKey(key); wrong != "" {
				entries.Refuse(key, "the name of a key %s", wrong)
			}
			t.Then = append(t.Then, fsm.Operation{Kind: fsm.OpPut, Store: store, Key: key, Value: e.Raw})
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

// DeleteRoom answers DELETE /v1/rooms/{room}: it ends the session now. With an Idempotency-Key, or if the
// request names the session, a repeat cannot end the next session.
func (s *Handlers) DeleteRoom(c *gin.Context, in *web.Input) error {
	cmd := web.NewCommand(in, fsm.CommandEnd)
	r, err := s.front.Do(in, cmd, "")
	if err != nil {
		return err
	}
	return web.Answer(c, http.StatusOK, r.Rev, protocol.RevBody(r.Rev)(nil))
}
