package socket

import (
	"cmp"
	"time"

	"conclave/access"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/defect"
)

// handshake is the work on one hello, from the check of its token to its response. It runs on the reader's goroutine,
// except for the response, which the writer sends.
type handshake struct {
	*hello
	k *Socket
	r *request

	who     *service.Principal
	key     string      // the peer's resume key, of which the log has only a hash
	entered *fsm.Result // of the join or attach; nil for an observer
}

// run lets the sender into the room and starts its stream, or returns why not.
func (h *handshake) run() (err error) {
	defer h.k.handler.limits.Hellos.Begin(h.k.remote.Addr)()
	if h.entered, err = h.enter(); err != nil && h.keyWasReplaced(err) {
		h.resume.peer, h.resume.key = "", "" // it becomes a new peer, as after its grace
		h.entered, err = h.enter()
	}
	if err == nil {
		h.startStream()
	}
	return err
}

// enter lets the sender of a hello into the room. The result is nil for an observer.
func (h *handshake) enter() (*fsm.Result, error) {
	if err := h.authenticate(); err != nil {
		return nil, err
	}
	if h.observe {
		return nil, h.checkObserver()
	}
	return h.joinOrAttach()
}

// keyWasReplaced reports whether a resume was refused for its key although the peer is this client's. A copy of the
// client's first hello can reach the log late, and then gives the peer a key that nobody learns.
func (h *handshake) keyWasReplaced(err error) bool {
	if h.resume == nil || protocol.WireError(err).Details["reason"] != "resume_key" {
		return false
	}
	session := h.k.handler.node.View().Session(h.k.room)
	if session == nil {
		return false
	}
	p := session.Peer(h.resume.peer)
	return p == nil || p.Client == h.client
}

// authenticate determines who sends a hello. Without a valid token for this room, only a peer can go on, with its
// resume key.
func (h *handshake) authenticate() error {
	k := h.k
	shown := service.Credentials{Token: h.token.Or(k.reader.token), Room: k.room}
	if from := h.resume; from != nil {
		shown.Session, shown.Peer, shown.Key = from.session, from.peer, from.key
	}
	var err error
	h.who, k.caller, err = k.handler.svc.IdentifyHello(k.reader.ctx, shown, k.remote.Addr)
	if err != nil {
		return err
	}
	k.helloTimer.noteKnown()
	k.isBackend.Store(h.who.IsProvenBackend())
	if bad := k.remote.MayRead(); bad != nil && len(h.watch) > 0 {
		return bad
	}
	return nil
}

// checkObserver checks that this node is up to date for an observer, that it may watch the room, and that the session
// to resume is live.
func (h *handshake) checkObserver() error {
	k := h.k
	v, err := k.handler.node.Read(k.reader.ctx)
	if err != nil {
		return err
	}
	x, err := k.handler.svc.SightOf(v, k.room, &k.caller)
	if err == nil {
		err = service.Observe(&x)
	}
	if err == nil {
		err = service.MayWatch(h.watch, &x)
	}
	if err != nil || h.resume == nil {
		return err
	}
	_, err = protocol.LiveSession(v, k.room, h.resume.session)
	return err
}

// catchUp brings this node up to date if it lacks the client's revision. It does not wait for rev itself: a revision
// that is still ahead after a linearizable read comes from another cluster or is a mistake, and waiting would keep the
// client out. Then the session is over, or the stream begins with a snapshot.
func (h *handshake) catchUp(rev uint64) error {
	k := h.k
	if k.handler.node.View().Rev() >= rev {
		return nil
	}
	_, err := k.handler.node.Read(k.reader.ctx)
	return err
}

// joinOrAttach attaches the peer that is resumed, or joins a new one. A peer whose grace is over is
// replaced by a new one in the same session; a resume never starts a session.
func (h *handshake) joinOrAttach() (*fsm.Result, error) {
	k := h.k
	node := k.handler.node
	profile, bad := k.handler.svc.ProfileFor(h.who, k.room, h.profile)
	if bad != nil {
		return nil, bad
	}
	open, ok := k.handler.svc.NewSession(profile, 0)
	if !ok {
		return nil, protocol.BadRequest("profile", "there is no profile %q", profile)
	}
	if h.who.IsPeer() { // a peer that comes back without a token repeats its first hello
		h.life.Silence = nil
	}
	if bad := k.handler.svc.SetLifetime(open, h.life, h.who); bad != nil {
		return nil, bad
	}
	open.Chosen = h.life != protocol.Lifetime{}
	if h.resume != nil && !h.life.Lasting {
		open = nil // the session is there, and stays as it is
	}
	if h.who.IsHidden() {
		return nil, fsm.Forbidden(access.Join, "", "")
	}
	if err := h.mayEnter(); err != nil {
		return nil, err
	}
	if h.resume != nil {
		// Wait before the attach: if the wait failed after it, the peer would stay attached to a socket that does
		// not serve it.
		if h.resume.rev != nil {
			if err := h.catchUp(*h.resume.rev); err != nil {
				return nil, err
			}
		}
		if h.resume.peer != "" {
			res, err := h.submitAndWait(k.withFloors(&fsm.Command{
				Kind: fsm.CommandAttach, Room: k.room, Session: h.resume.session, Caller: k.caller, Hello: h.r.ID,
				Open: open,
				Attach: &fsm.Attach{
					Peer: h.resume.peer, Key: fsm.HashKey(h.resume.key), Client: h.client,
					Node: node.ID(), Incarnation: node.Incarnation(), Tokens: h.who.IsPeer(),
				},
			}, floors{}))
			if err == nil || protocol.WireError(err).Code != wire.NotFound || defect.ExpiryIsFinal && h.who.IsPeer() {
				h.key = h.resume.key
				return res, err
			}
			if h.who.IsPeer() {
				// The peer has expired since its key was checked. not_found would be final, so ask for a token.
				return nil, cmp.Or(h.authenticate(), err)
			}
		}
	}
	// The log remembers the join by client and request id. A repeated hello, whose first answer was lost, gets
	// the same peer. Its new resume key takes the place of the lost one.
	h.key = protocol.RandomName("k")
	c := k.command(h.r, fsm.CommandJoin)
	if c.Join, c.Open = &h.join, open; h.resume == nil {
		open.Keep = h.keep
	}
	c.Join.Key, c.Join.Node, c.Join.Incarnation = fsm.HashKey(h.key), node.ID(), node.Incarnation()
	if h.resume != nil {
		c.Session = h.resume.session
	}
	if bad := protocol.CheckSize(c); bad != nil {
		return nil, bad
	}
	return h.submitAndWait(c)
}

// mayEnter refuses a hello whose caller may not join, or may not see a key or a topic that it names. A new peer cannot
// name keys with its id yet.
func (h *handshake) mayEnter() error {
	k := h.k
	by := k.caller
	switch {
	case h.resume == nil:
	case h.who.IsPeer():
		by.Kind, by.Peer = fsm.CallerPeer, h.resume.peer
	case by.Token != nil:
		as := *by.Token
		as.Peer, by.Token = h.resume.peer, &as
	}
	joins := service.NeverMay(&fsm.Command{Kind: fsm.CommandJoin, Caller: by})
	return k.handler.svc.Allowed(k.reader.ctx, k.room, &by, func(x *service.Sight) error {
		return cmp.Or(service.MayWatch(h.watch, x), joins(x))
	})
}

// submitAndWait submits a join or an attach and waits for its result. If the outcome is unknown, the peer
// is detached later unless a socket serves it.
func (h *handshake) submitAndWait(c *fsm.Command) (res *fsm.Result, err error) {
	k := h.k
	defer k.reader.Waited(time.Now())
	defer k.handler.limits.Turnstile.Enter(c.Session == "")()
	done := make(chan struct{})
	k.submitChecked("hello", c, func(r *fsm.Result, e error) {
		res, err = r, protocol.Outcome(r, e)
		close(done)
	})
	<-done // package cluster answers every command within a deadline
	if err != nil && protocol.WireError(err).Code == wire.UnknownOutcome {
		k.handler.detachUnclaimed(c, settleTime)
	}
	return res, err
}

// startStream completes hello: the hub wakes the socket from now on, and the socket detaches its peer when
// it closes.
func (h *handshake) startStream() {
	k := h.k
	k.reader.helloDone = true
	k.reader.token = service.SealedToken{} // not needed after hello
	if h.entered != nil {
		k.mu.Lock()
		k.caller.Kind, k.caller.Peer, k.caller.Gen = fsm.CallerPeer, h.entered.Peer, h.entered.Gen
		k.caller.Token = nil // what a peer may do is up to the session
		k.mu.Unlock()
		if k.reader.awaitsPong = !h.resumesPeer(); k.reader.awaitsPong {
			k.attachment.newKey = fsm.HashKey(h.key)
		}
	}
	st := k.handler.hub.NewStream(k.room, &k.writer.out, &k.mail.inbox, k.remote, k.caller)
	st.Work = &k.writer.Stopwatch
	if h.entered != nil {
		k.session = h.entered.Session
		st.Pinned, st.Session, st.Self = true, h.entered.Session, h.entered.Peer
	}
	k.mu.Lock()
	k.joined = true
	k.mu.Unlock()
	// From here on the writer owns the stream. It makes the answer and the snapshot together, since both carry
	// the same revision.
	k.push(item{answer: true, weight: h.r.weight, send: func() error {
		k.writer.stream = st
		st.SetOptions(h.options, k)
		if h.resume != nil && h.resume.rev != nil && st.Resume(h.resume.session, *h.resume.rev) {
			return h.welcomeAndResume()
		}
		return h.welcomeWithSnapshot()
	}})
}

// welcomeWithSnapshot answers hello and starts the stream with a snapshot. It runs on the writer's
// goroutine.
func (h *handshake) welcomeWithSnapshot() error {
	k := h.k
	return k.writer.stream.Add(h.watch, h.r.ID, func(v *fsm.View, session *fsm.Session) error {
		if err := h.sendWelcome(v, session, false); err != nil {
			return err
		}
		if err := k.writer.stream.StartPeerCount(); err != nil {
			return err
		}
		if h.resume != nil && h.resume.rev != nil && len(h.watch) > 0 {
			if err := k.writer.stream.SendReset(protocol.ResetCompacted); err != nil {
				return err
			}
		}
		if h.entered == nil {
			return nil
		}
		return k.writer.stream.Messages(h.watch, h.entered.Rev, v)
	})
}

// welcomeAndResume answers hello and continues the stream where the earlier connection lost it. Filters
// with `snapshot` get one after the missed events. It runs on the writer's goroutine.
func (h *handshake) welcomeAndResume() error {
	k := h.k
	v := k.handler.node.View()
	if err := h.sendWelcome(v, v.Session(k.room), true); err != nil {
		return err
	}
	k.writer.stream.Watch(h.watch)
	v, session, err := k.writer.stream.Follow()
	if err == nil {
		err = k.writer.stream.StartPeerCount()
	}
	if err != nil {
		return err
	}
	var fresh protocol.Filters
	for _, f := range h.watch {
		if f.Snapshot {
			fresh = append(fresh, f)
		}
	}
	if len(fresh) == 0 {
		return nil
	}
	return k.writer.stream.Snapshot(v, session, fresh, h.r.ID)
}

// sendWelcome writes the answer to hello.
func (h *handshake) sendWelcome(v *fsm.View, session *fsm.Session, resumed bool) error {
	k := h.k
	ok := wire.Welcome{
		V: wire.Version, Features: k.handler.node.View().Features(), Node: k.handler.node.ID(),
		Rev: v.Rev(), Now: protocol.FormatTime(protocol.WallNow()), StreamResumed: resumed,
		PingMs: k.hub.Pace.Ping.Milliseconds(), Window: protocol.Window, Ignored: h.ignored, Options: h.options.Names(),
		MaxWrites: protocol.MaxWrites, Rights: k.writer.stream.Hints(),
	}
	if session != nil {
		ok.Session = &session.ID
		limits := wire.Limits(session.Limits)
		ok.Limits, ok.GraceMs = &limits, &session.Grace
	}
	if h.entered != nil {
		ok.Session, ok.Peer, ok.ResumeKey = &k.session, h.entered.Peer, h.key
		ok.PeerResumed = h.resumesPeer()
	} else {
		ok.Features = append(ok.Features, featureWriteSession)
	}
	err := k.writer.sendOK(h.r, func(b []byte) []byte { return append(b, protocol.Marshal(ok)...) })
	if err == nil && h.entered != nil && !ok.PeerResumed {
		err = k.writer.out.putFrame(opPing, nil) // see noteGreeted
	}
	return err
}

// resumesPeer reports whether the hello got the peer that it wanted to resume.
func (h *handshake) resumesPeer() bool { return h.resume != nil && h.resume.peer == h.entered.Peer }
