package api

import (
	"cmp"
	"time"

	"conclave/access"
	"conclave/client/wire"
	"conclave/fsm"
)

// maxClient bounds the client's name for itself (`client` in hello), in bytes.
const maxClient = 128

// hello is the first request of a socket. Unknown members are ignored, so that newer clients may send more. The answer
// names them, because one may be misspelt.
type hello struct {
	ignored []string
	client  string
	token   sealedToken // browsers cannot set headers of a WebSocket
	observe bool
	profile string // of the session, if the hello starts it
	life    lifetime
	join    fsm.Join
	key     string // the peer's resume key, of which the log has only a hash
	watch   filters
	resume  *resume

	forgetsRepeats bool // see socket.mustRepeat
}

// resume names the peer and the position in the stream that an earlier connection had.
type resume struct {
	session   string
	peer, key string  // "" for observers
	rev       *uint64 // nil resumes only the peer, not the stream
}

func parseHello(r *request) (*hello, *wire.Error) {
	o := r.o
	if v, ok := o.number("v", 1, maxNumber-1); ok && v != wire.Version {
		o.refuse("v", "must be %d, the version of the protocol that this server speaks", wire.Version)
	} else if !ok {
		o.refuse("v", "is missing")
	}
	h := &hello{client: o.bounded("client", maxClient), observe: o.flag("observe")}
	h.token, _ = tokenIn(o)
	h.profile, _ = o.str("profile")
	if !h.observe { // an observer starts no session
		h.life = o.lifetime()
	}
	h.join = fsm.Join{
		Name: o.bounded("name", maxPeerName), Ref: o.bounded("ref", maxPeerRef), Data: o.raw("data"),
	}
	h.watch = o.filters(r.id)
	if from := o.object("resume"); from != nil {
		h.resume = from.resume(h.observe)
	}
	if o.fault.err != nil {
		return nil, o.fault.err
	}
	h.forgetsRepeats = string(o.raw("agent")) == agentThatForgetsRepeats
	h.ignored = o.ignored()
	if h.client == "" {
		h.client = randomName("c") // nobody else can guess it, so nobody can repeat its requests
	}
	return h, h.watch.fits()
}

func (o *object) resume(observe bool) *resume {
	from := &resume{rev: o.counter("rev", 0)}
	from.session, _ = o.str("session")
	if badID(from.session) {
		o.refuse("session", "is not the id of a session")
	}
	if observe {
		return from
	}
	from.peer, _ = o.str("peer")
	from.key, _ = o.str("key")
	if from.peer != "" && badID(from.peer) {
		o.refuse("peer", "is not the id of a peer")
	}
	if (from.peer == "") != (from.key == "") {
		o.refuse("key", "peer and key must be sent together")
	}
	return from
}

// answerHello handles hello on the reader's goroutine, so requests sent after it wait until it is done.
func (k *socket) answerHello(r *request) {
	if k.helloDone {
		k.refuse(r, badRequest("do", "hello must be sent only once on a connection"))
		return
	}
	h, bad := parseHello(r)
	if bad != nil {
		k.refuseHello(r, bad)
		return
	}
	// A client may repeat a refused hello, but each one may cost a log entry.
	bucket, wait := k.helloBucket.take(k.server.cfg.clock(), helloQuota, 0)
	if wait > 0 {
		k.refuseHello(r, k.server.meter.refuse(countHello, helloQuota, wait))
		return
	}
	k.helloBucket = bucket
	if bad := k.remote.mayRead(); bad != nil && len(h.watch) > 0 {
		k.refuseHello(r, bad)
		return
	}
	k.client, k.helloID, k.forgetsRepeats = h.client, r.id, h.forgetsRepeats
	err := k.authenticate(h)
	var entered *fsm.Result
	switch {
	case err != nil:
	case h.observe:
		err = k.observe(h)
	default:
		entered, err = k.joinOrAttach(r, h)
	}
	if err != nil {
		k.refuseHello(r, k.clientError(r, err))
		return
	}
	k.startStream(r, h, entered)
}

// authenticate determines who sends a hello. Without a valid token for this room, only a peer can go on, with its
// resume key.
func (k *socket) authenticate(h *hello) error {
	shown := credentials{token: h.token.or(k.token), local: k.local, room: k.room}
	if from := h.resume; from != nil {
		shown.session, shown.peer, shown.key = from.session, from.peer, from.key
	}
	var err error
	k.who, k.caller, err = k.server.identifyHello(k.hub.ctx, shown, k.remote.addr)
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
func (k *socket) refuseHello(r *request, e *wire.Error) {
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
func (k *socket) observe(h *hello) error {
	v, err := k.server.node.Read(k.hub.ctx)
	if err != nil {
		return err
	}
	x, err := k.server.sightOf(v, k.room, &k.caller)
	if err == nil {
		err = observe(&x)
	}
	if err == nil {
		err = h.watch.mayWatch(&x)
	}
	if err != nil || h.resume == nil {
		return err
	}
	_, err = liveSession(v, k.room, h.resume.session)
	return err
}

// catchUp waits until this node has every revision that a client can know. A greater one is of another cluster, or a
// mistake: then the session is over, or the stream begins with a snapshot. To wait for it would keep the client out.
func (k *socket) catchUp(rev uint64) error {
	if k.server.node.View().Rev() >= rev {
		return nil
	}
	_, err := k.server.node.Read(k.hub.ctx)
	return err
}

// joinOrAttach attaches the peer that is resumed, or joins a new one. A peer whose grace is over is
// replaced by a new one in the same session; a resume never starts a session.
func (k *socket) joinOrAttach(r *request, h *hello) (*fsm.Result, error) {
	node := k.server.node
	profile, bad := k.server.profileFor(k.who, h.profile)
	if bad != nil {
		return nil, bad
	}
	open, ok := k.server.newSession(profile, 0)
	if !ok {
		return nil, badRequest("profile", "there is no profile %q", profile)
	}
	if k.who.isPeer() { // a peer that comes back without a token repeats its first hello
		h.life.silence = nil
	}
	if bad := k.server.setLifetime(open, h.life, k.who); bad != nil {
		return nil, bad
	}
	open.Chosen = h.life != lifetime{}
	if h.resume != nil && !h.life.lasting {
		open = nil // the session is there, and stays as it is
	}
	if k.who.isHidden() {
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
				Kind: fsm.CommandAttach, Room: k.room, Session: h.resume.session, Caller: k.caller, Hello: r.id,
				Open: open,
				Attach: &fsm.Attach{
					Peer: h.resume.peer, Key: fsm.HashKey(h.resume.key), Node: node.ID(), Incarnation: node.Incarnation(),
					Client: h.client, Tokens: k.who.isPeer(),
				},
			})
			if err == nil || wireError(err).Code != wire.NotFound || k.who.isPeer() {
				h.key = h.resume.key
				return res, err
			}
		}
	}
	// The log remembers the join by client and request id. A repeated hello, whose first answer was lost, gets
	// the same peer. Its new resume key takes the place of the lost one.
	h.key = randomName("k")
	c := k.command(r, fsm.CommandJoin)
	c.Join, c.Open = &h.join, open
	c.Join.Key, c.Join.Node, c.Join.Incarnation = fsm.HashKey(h.key), node.ID(), node.Incarnation()
	if h.resume != nil {
		c.Session = h.resume.session
	}
	if bad := checkSize(c); bad != nil {
		return nil, bad
	}
	return k.submitAndWait(c)
}

// mayEnter refuses a hello whose caller may not join, or may not see a key or a topic that it names. A new peer cannot
// name keys with its id yet.
func (k *socket) mayEnter(h *hello) error {
	by := k.caller
	switch {
	case h.resume == nil:
	case k.who.isPeer():
		by.Kind, by.Peer = fsm.CallerPeer, h.resume.peer
	case by.Token != nil:
		as := *by.Token
		as.Peer, by.Token = h.resume.peer, &as
	}
	joins := neverMay(&fsm.Command{Kind: fsm.CommandJoin, Caller: by})
	return k.server.allowed(k.hub.ctx, k.room, &by, func(x *sight) error {
		return cmp.Or(h.watch.mayWatch(x), joins(x))
	})
}

// submitAndWait submits a join or an attach and waits for its result. If the outcome is unknown, the peer
// is detached later unless a socket serves it.
func (k *socket) submitAndWait(c *fsm.Command) (res *fsm.Result, err error) {
	if err := k.server.checkFeatures(k.hub.ctx, c); err != nil {
		return nil, err
	}
	defer k.server.turnstile.enter()()
	done := make(chan struct{})
	k.submitChecked("hello", c, func(r *fsm.Result, e error) {
		res, err = r, outcome(r, e)
		close(done)
	})
	<-done // package cluster answers every command within a deadline
	if err != nil && wireError(err).Code == wire.UnknownOutcome {
		k.server.detachUnclaimed(c, settleTime)
	}
	return res, err
}

// noteGreeted notes in the log that the client has the answer to its join. The client has answered a ping, which
// follows that answer. From then on, a hello with the same client and id is that of another client: two tabs have the
// same name. Without this, the second would get the peer of the first. A later request of the client says the same.
func (k *socket) noteGreeted() {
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
func (k *socket) startStream(r *request, h *hello, entered *fsm.Result) {
	k.helloDone = true
	k.token = sealedToken{} // not needed after hello
	if entered != nil {
		k.mu.Lock()
		k.caller.Kind, k.caller.Peer, k.caller.Gen = fsm.CallerPeer, entered.Peer, entered.Gen
		k.caller.Token = nil // what a peer may do is up to the session
		k.greeting = !h.resumes(entered)
		k.mu.Unlock()
	}
	st := k.server.stream(k.room, &k.out, &k.inbox, k.remote, k.caller)
	if entered != nil {
		k.session = entered.Session
		st.pinned, st.session, st.self = true, entered.Session, entered.Peer
		if sess := k.server.node.View().Session(k.room); sess != nil {
			k.quota = quotaOf(sess)
		}
	}
	k.mu.Lock()
	k.joined = true
	k.mu.Unlock()
	// From here on the writer owns the stream. It makes the answer and the snapshot together, since both carry
	// the same revision.
	k.push(item{answer: true, weight: r.weight, send: func() error {
		k.stream = st
		if h.resume != nil && h.resume.rev != nil && st.resume(h.resume.session, *h.resume.rev) {
			return k.welcomeAndResume(r, h, entered)
		}
		return k.welcomeWithSnapshot(r, h, entered)
	}})
}

// welcomeWithSnapshot answers hello and starts the stream with a snapshot. It runs on the writer's
// goroutine.
func (k *socket) welcomeWithSnapshot(r *request, h *hello, entered *fsm.Result) error {
	return k.stream.add(h.watch, r.id, func(v *fsm.View, session *fsm.Session) error {
		if err := k.sendWelcome(r, h, entered, v, session, false); err != nil {
			return err
		}
		if h.resume != nil && h.resume.rev != nil && len(h.watch) > 0 {
			if err := k.stream.sendReset(resetCompacted); err != nil {
				return err
			}
		}
		if entered == nil {
			return nil
		}
		return k.stream.messages(h.watch, entered.Rev, v)
	})
}

// welcomeAndResume answers hello and continues the stream where the earlier connection lost it. Filters
// with `snapshot` get one after the missed events. It runs on the writer's goroutine.
func (k *socket) welcomeAndResume(r *request, h *hello, entered *fsm.Result) error {
	v := k.server.node.View()
	if err := k.sendWelcome(r, h, entered, v, v.Session(k.room), true); err != nil {
		return err
	}
	k.stream.watch(h.watch)
	v, session, err := k.stream.follow()
	if err != nil {
		return err
	}
	var fresh filters
	for _, f := range h.watch {
		if f.snapshot {
			fresh = append(fresh, f)
		}
	}
	if len(fresh) == 0 {
		return nil
	}
	return k.stream.snapshot(v, session, fresh, r.id)
}

// sendWelcome writes the answer to hello.
func (k *socket) sendWelcome(
	r *request, h *hello, entered *fsm.Result, v *fsm.View, session *fsm.Session, resumed bool,
) error {
	ok := wire.Welcome{
		V: wire.Version, Features: k.server.node.View().Features(), Node: k.server.node.ID(),
		Rev: v.Rev(), Now: formatTime(wallNow()), StreamResumed: resumed,
		PingMs: k.hub.pace.Ping.Milliseconds(), Window: window, Ignored: h.ignored,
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
	err := k.sendOK(r, func(b []byte) []byte { return append(b, marshal(ok)...) })
	if err == nil && entered != nil && !ok.PeerResumed {
		err = k.out.putFrame(opPing, nil) // see noteGreeted
	}
	return err
}

// resumes reports whether a hello got the peer that it wanted to resume.
func (h *hello) resumes(entered *fsm.Result) bool {
	return h.resume != nil && h.resume.peer == entered.Peer
}
