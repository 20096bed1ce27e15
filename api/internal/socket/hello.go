package socket

import (
	"cmp"
	"time"

	"conclave/access"
	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/watch"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/defect"
)

// maxClient bounds the client's name for itself (`client` in hello), in bytes.
const maxClient = 128

// hello is the first request of a socket. Unknown members are ignored, so that newer clients may send more. The answer
// names them, because one may be misspelt.
type hello struct {
	ignored []string
	client  string
	token   service.SealedToken // browsers cannot set headers of a WebSocket
	observe bool
	profile string // of the session, if the hello starts it
	life    protocol.Lifetime
	keep    []fsm.Keep
	join    fsm.Join
	key     string // the peer's resume key, of which the log has only a hash
	watch   protocol.Filters
	options watch.Options
	resume  *resume

	forgetsRepeats bool // see socket.mustRepeat
}

// resume names the peer and the position in the stream that an earlier connection had.
type resume struct {
	session   string
	peer, key string  // "" for observers
	rev       *uint64 // nil resumes only the peer, not the stream
}

func ParseHello(r *Request) (*hello, *wire.Error) {
	o := r.O
	if v, ok := o.Number("v", 1, protocol.MaxNumber-1); ok && v != wire.Version {
		o.Refuse("v", "must be %d, the version of the protocol that this server speaks", wire.Version)
	} else if !ok {
		o.Refuse("v", "is missing")
	}
	h := &hello{client: o.Bounded("client", maxClient), observe: o.Flag("observe")}
	h.token, _ = service.TokenIn(o)
	h.profile, _ = o.Str("profile")
	if !h.observe { // an observer starts no session
		h.life, h.keep = o.Lifetime(), o.Keep()
	}
	h.join = fsm.Join{
		Name: o.Bounded("name", protocol.MaxPeerName), Ref: o.Bounded("ref", protocol.MaxPeerRef), Data: o.Raw("data"),
	}
	h.watch, h.options = o.Filters(r.ID), watch.ParseOptions(o)
	if from := o.Object("resume"); from != nil {
		h.resume = parseResume(from, h.observe)
	}
	if o.Fault.Err != nil {
		return nil, o.Fault.Err
	}
	h.forgetsRepeats = string(o.Raw("agent")) == agentThatForgetsRepeats
	h.ignored = o.Ignored()
	if h.client == "" {
		h.client = protocol.RandomName("c") // nobody else can guess it, so nobody can repeat its requests
	}
	return h, h.watch.Fits()
}

func parseResume(o *protocol.Object, observe bool) *resume {
	from := &resume{rev: o.Counter("rev", 0)}
	from.session, _ = o.Str("session")
	if protocol.BadID(from.session) {
		o.Refuse("session", "is not the id of a session")
	}
	if observe {
		return from
	}
	from.peer, _ = o.Str("peer")
	from.key, _ = o.Str("key")
	if from.peer != "" && protocol.BadID(from.peer) {
		o.Refuse("peer", "is not the id of a peer")
	}
	if (from.peer == "") != (from.key == "") {
		o.Refuse("key", "peer and key must be sent together")
	}
	return from
}

// answerHello handles hello on the reader's goroutine, so requests sent after it wait until it is done.
func (k *Socket) answerHello(r *Request) {
	if k.helloDone {
		k.refuse(r, protocol.BadRequest("do", "hello must be sent only once on a connection"))
		return
	}
	h, bad := ParseHello(r)
	if bad != nil {
		k.refuseHello(r, bad)
		return
	}
	if cutOff, _ := k.handler.svc.CutOff(); cutOff {
		k.refuseHello(r, wire.Errorf(wire.Unavailable, "this node cannot reach the leader: use another one"))
		k.closeWith(wire.CloseNoQuorum, "this node sees no leader")
		return
	}
	// A client may repeat a refused hello, but each one may cost a log entry.
	bucket, wait := k.helloBucket.Take(k.handler.cfg.Clock(), limit.HelloQuota, 0)
	if wait > 0 {
		k.refuseHello(r, k.handler.limits.Meter.Refuse(limit.CountHello, limit.HelloQuota, wait))
		return
	}
	k.helloBucket = bucket
	if bad := k.remote.MayRead(); bad != nil && len(h.watch) > 0 {
		k.refuseHello(r, bad)
		return
	}
	k.client, k.helloID, k.forgetsRepeats = h.client, r.ID, h.forgetsRepeats
	// An overloaded node must not blame the client with a final close code. Each step below has a deadline of its own.
	k.setEntering(true)
	defer k.setEntering(false)
	entered, err := k.enter(r, h)
	if err != nil && k.keyWasReplaced(h, err) {
		h.resume.peer, h.resume.key = "", "" // it becomes a new peer, as after its grace
		entered, err = k.enter(r, h)
	}
	if err != nil {
		k.refuseHello(r, k.clientError(r, err))
		return
	}
	k.startStream(r, h, entered)
}

// enter lets the sender of a hello into the room. The result is nil for an observer.
func (k *Socket) enter(r *Request, h *hello) (*fsm.Result, error) {
	if err := k.authenticate(h); err != nil {
		return nil, err
	}
	if h.observe {
		return nil, k.observe(h)
	}
	return k.joinOrAttach(r, h)
}

// keyWasReplaced reports whether a resume was refused for its key although the peer is this client's. A copy of the
// client's first hello can reach the log late, and then gives the peer a key that nobody learns.
func (k *Socket) keyWasReplaced(h *hello, err error) bool {
	if h.resume == nil || protocol.WireError(err).Details["reason"] != "resume_key" {
		return false
	}
	session := k.handler.node.View().Session(k.room)
	if session == nil {
		return false
	}
	p := session.Peer(h.resume.peer)
	return p == nil || p.Client == h.client
}

func (k *Socket) setEntering(entering bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.entering = entering
}

// authenticate determines who sends a hello. Without a valid token for this room, only a peer can go on, with its
// resume key.
func (k *Socket) authenticate(h *hello) error {
	shown := service.Credentials{Token: h.token.Or(k.token), Local: k.local, Room: k.room}
	if from := h.resume; from != nil {
		shown.Session, shown.Peer, shown.Key = from.session, from.peer, from.key
	}
	var err error
	k.who, k.caller, err = k.handler.svc.IdentifyHello(k.reader.ctx, shown, k.remote.Addr)
	if err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.known, k.stranger = true, false
	return nil
}

// refuseHello answers hello with an error. The client may send another hello, unless the error is final: then the
// socket is closed. A client whose token was refused has as much time again to get a new one, but only once.
func (k *Socket) refuseHello(r *Request, e *wire.Error) {
	k.mu.Lock()
	stranger := e.Code == wire.Unauthenticated
	if k.known || stranger && !k.stranger {
		k.since = time.Now()
	}
	k.stranger = stranger || k.stranger
	k.mu.Unlock()
	k.refuse(r, e)
	switch {
	case e.Code == wire.SessionEnded:
		k.closeWith(wire.CloseSessionEnded, e.Message)
	case e.Details["reason"] == "barred":
		k.closeWith(wire.CloseRemoved, e.Message)
	}
}

// observe checks that this node is up to date for an observer, that it may watch the room, and that the session to
// resume is live.
func (k *Socket) observe(h *hello) error {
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

// catchUp waits until this node has every revision that a client can know. A greater one is of another cluster, or a
// mistake: then the session is over, or the stream begins with a snapshot. To wait for it would keep the client out.
func (k *Socket) catchUp(rev uint64) error {
	if k.handler.node.View().Rev() >= rev {
		return nil
	}
	_, err := k.handler.node.Read(k.reader.ctx)
	return err
}

// joinOrAttach attaches the peer that is resumed, or joins a new one. A peer whose grace is over is
// replaced by a new one in the same session; a resume never starts a session.
func (k *Socket) joinOrAttach(r *Request, h *hello) (*fsm.Result, error) {
	node := k.handler.node
	profile, bad := k.handler.svc.ProfileFor(k.who, k.room, h.profile)
	if bad != nil {
		return nil, bad
	}
	open, ok := k.handler.svc.NewSession(profile, 0)
	if !ok {
		return nil, protocol.BadRequest("profile", "there is no profile %q", profile)
	}
	if k.who.IsPeer() { // a peer that comes back without a token repeats its first hello
		h.life.Silence = nil
	}
	if bad := k.handler.svc.SetLifetime(open, h.life, k.who); bad != nil {
		return nil, bad
	}
	open.Chosen = h.life != protocol.Lifetime{}
	if h.resume != nil && !h.life.Lasting {
		open = nil // the session is there, and stays as it is
	}
	if k.who.IsHidden() {
		return nil, fsm.Forbidden(access.Join, "", "")
	}
	if err := k.mayEnter(h); err != nil {
		return nil, err
	}
	if h.resume != nil {
		// Wait before the attach: if the wait failed after it, the peer would stay attached to a socket that does
		// not serve it.
		if h.resume.rev != nil {
			if err := k.catchUp(*h.resume.rev); err != nil {
				return nil, err
			}
		}
		if h.resume.peer != "" {
			res, err := k.submitAndWait(&fsm.Command{
				Kind: fsm.CommandAttach, Room: k.room, Session: h.resume.session, Caller: k.caller, Hello: r.ID,
				Open: open,
				Attach: &fsm.Attach{
					Peer: h.resume.peer, Key: fsm.HashKey(h.resume.key), Node: node.ID(), Incarnation: node.Incarnation(),
					Client: h.client, Tokens: k.who.IsPeer(),
				},
			})
			if err == nil || protocol.WireError(err).Code != wire.NotFound || defect.ExpiryIsFinal && k.who.IsPeer() {
				h.key = h.resume.key
				return res, err
			}
			if k.who.IsPeer() {
				// The peer has expired since its key was checked. not_found would be final, so ask for a token.
				return nil, cmp.Or(k.authenticate(h), err)
			}
		}
	}
	// The log remembers the join by client and request id. A repeated hello, whose first answer was lost, gets
	// the same peer. Its new resume key takes the place of the lost one.
	h.key = protocol.RandomName("k")
	c := k.command(r, fsm.CommandJoin)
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
	return k.submitAndWait(c)
}

// mayEnter refuses a hello whose caller may not join, or may not see a key or a topic that it names. A new peer cannot
// name keys with its id yet.
func (k *Socket) mayEnter(h *hello) error {
	by := k.caller
	switch {
	case h.resume == nil:
	case k.who.IsPeer():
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
func (k *Socket) submitAndWait(c *fsm.Command) (res *fsm.Result, err error) {
	if err := k.handler.svc.CheckFeatures(k.reader.ctx, c); err != nil {
		return nil, err
	}
	defer k.reader.Waited(time.Now())
	defer k.handler.limits.Turnstile.Enter(c.Session == "")()
	done := make(chan struct{})
	k.submitChecked("hello", c, func(r *fsm.Result, e error) {
		res, err = r, protocol.Outcome(r, e)
		close(done)
	})
	<-done // package cluster answers every command within a deadline
	if err != nil && protocol.WireError(err).Code == wire.UnknownOutcome {
		k.handler.DetachUnclaimed(c, settleTime)
	}
	return res, err
}

// noteGreeted notes in the log that the client has the answer to its join. The client has answered a ping, which
// follows that answer. From then on, a hello with the same client and id is that of another client: two tabs have the
// same name. Without this, the second would get the peer of the first. A later request of the client says the same.
func (k *Socket) noteGreeted() {
	if !k.greeting {
		return
	}
	k.greeting = false
	k.mu.Lock()
	more := k.submitted > 1
	k.mu.Unlock()
	if !more {
		c := &fsm.Command{
			Kind: fsm.CommandGreeted, Room: k.room, Session: k.session, Caller: k.caller, Client: k.client,
			Request: k.helloID,
		}
		k.submitChecked("", c, func(*fsm.Result, error) {}) // if it fails, the second tab only replaces the first
	}
}

// startStream completes hello: the hub wakes the socket from now on, and the socket detaches its peer when
// it closes. entered is the result of the join or attach, nil for an observer.
func (k *Socket) startStream(r *Request, h *hello, entered *fsm.Result) {
	k.helloDone = true
	k.token = service.SealedToken{} // not needed after hello
	if entered != nil {
		k.mu.Lock()
		k.caller.Kind, k.caller.Peer, k.caller.Gen = fsm.CallerPeer, entered.Peer, entered.Gen
		k.caller.Token = nil // what a peer may do is up to the session
		if k.greeting = !h.resumes(entered); k.greeting {
			k.newKey = fsm.HashKey(h.key)
		}
		k.mu.Unlock()
	}
	st := k.handler.hub.NewStream(k.room, &k.out, &k.inbox, k.remote, k.caller)
	st.Work = &k.writer.Stopwatch
	if entered != nil {
		k.session = entered.Session
		st.Pinned, st.Session, st.Self = true, entered.Session, entered.Peer
		if sess := k.handler.node.View().Session(k.room); sess != nil {
			k.quota = limit.QuotaOf(sess)
		}
	}
	k.mu.Lock()
	k.joined = true
	k.mu.Unlock()
	// From here on the writer owns the stream. It makes the answer and the snapshot together, since both carry
	// the same revision.
	k.Push(Item{answer: true, weight: r.weight, Send: func() error {
		k.stream = st
		st.SetOptions(h.options, k)
		if h.resume != nil && h.resume.rev != nil && st.Resume(h.resume.session, *h.resume.rev) {
			return k.welcomeAndResume(r, h, entered)
		}
		return k.welcomeWithSnapshot(r, h, entered)
	}})
}

// welcomeWithSnapshot answers hello and starts the stream with a snapshot. It runs on the writer's
// goroutine.
func (k *Socket) welcomeWithSnapshot(r *Request, h *hello, entered *fsm.Result) error {
	return k.stream.Add(h.watch, r.ID, func(v *fsm.View, session *fsm.Session) error {
		if err := k.sendWelcome(r, h, entered, v, session, false); err != nil {
			return err
		}
		if err := k.stream.StartPeerCount(); err != nil {
			return err
		}
		if h.resume != nil && h.resume.rev != nil && len(h.watch) > 0 {
			if err := k.stream.SendReset(protocol.ResetCompacted); err != nil {
				return err
			}
		}
		if entered == nil {
			return nil
		}
		return k.stream.Messages(h.watch, entered.Rev, v)
	})
}

// welcomeAndResume answers hello and continues the stream where the earlier connection lost it. Filters
// with `snapshot` get one after the missed events. It runs on the writer's goroutine.
func (k *Socket) welcomeAndResume(r *Request, h *hello, entered *fsm.Result) error {
	v := k.handler.node.View()
	if err := k.sendWelcome(r, h, entered, v, v.Session(k.room), true); err != nil {
		return err
	}
	k.stream.Watch(h.watch)
	v, session, err := k.stream.Follow()
	if err == nil {
		err = k.stream.StartPeerCount()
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
	return k.stream.Snapshot(v, session, fresh, r.ID)
}

// sendWelcome writes the answer to hello.
func (k *Socket) sendWelcome(
	r *Request, h *hello, entered *fsm.Result, v *fsm.View, session *fsm.Session, resumed bool,
) error {
	ok := wire.Welcome{
		V: wire.Version, Features: k.handler.node.View().Features(), Node: k.handler.node.ID(),
		Rev: v.Rev(), Now: protocol.FormatTime(protocol.WallNow()), StreamResumed: resumed,
		PingMs: k.hub.Pace.Ping.Milliseconds(), Window: protocol.Window, Ignored: h.ignored, Options: h.options.Names(),
	}
	if session != nil {
		ok.Session = &session.ID
		limits := wire.Limits(session.Limits)
		ok.Limits, ok.GraceMs = &limits, &session.Grace
	}
	if entered != nil {
		ok.Session, ok.Peer, ok.ResumeKey = &k.session, entered.Peer, h.key
		ok.PeerResumed = h.resumes(entered)
	}
	err := k.sendOK(r, func(b []byte) []byte { return append(b, protocol.Marshal(ok)...) })
	if err == nil && entered != nil && !ok.PeerResumed {
		err = k.out.putFrame(opPing, nil) // see noteGreeted
	}
	return err
}

// resumes reports whether a hello got the peer that it wanted to resume.
func (h *hello) resumes(entered *fsm.Result) bool {
	return h.resume != nil && h.resume.peer == entered.Peer
}
