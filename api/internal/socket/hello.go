package socket

import (
	"slices"
	"strings"
	"sync"
	"time"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/watch"
	"conclave/client/wire"
	"conclave/fsm"
)

// maxClient bounds the client's name for itself (`client` in hello), in bytes.
const maxClient = 128

// hello is the first request of a socket. Unknown fields are ignored, so that newer clients may send more. The answer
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
	watch   protocol.Filters
	options watch.Options
	resume  *resume

	heartbeatTimeout time.Duration // 0 leaves it to the node
	sendsFloors      bool
}

// resume names the peer and the position in the stream that an earlier connection had.
type resume struct {
	session   string
	peer, key string  // "" for observers
	rev       *uint64 // nil resumes only the peer, not the stream
}

func parseHello(r *request) (*hello, *wire.Error) {
	o := r.O
	if v, ok := o.Number("v", 1, protocol.MaxNumber-1); ok && v != wire.Version {
		o.Refuse("v", "must be %d, the version of the protocol that this server speaks", wire.Version)
	} else if !ok {
		o.Refuse("v", "is missing")
	}
	h := &hello{client: o.Bounded("client", maxClient), observe: o.Flag("observe"), sendsFloors: o.Flag("floors")}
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
	h.heartbeatTimeout = parseHeartbeatTimeout(o)
	o.Raw("agent") // it is for people who read traffic, and must not be reported as ignored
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
func (rd *reader) answerHello(r *request) {
	k := rd.k
	if rd.helloDone {
		k.refuse(r, protocol.BadRequest("do", "hello must be sent only once on a connection"))
		return
	}
	h, bad := parseHello(r)
	if bad != nil {
		rd.refuseHello(r, rd.withExample(bad))
		return
	}
	if cutOff, _ := k.handler.svc.CutOff(); cutOff {
		rd.refuseHello(r, wire.Errorf(wire.Unavailable, "this node cannot reach the leader: use another one"))
		k.closeWith(wire.CloseNoQuorum, "this node sees no leader")
		return
	}
	// A client may repeat a refused hello, but each one may cost a log entry.
	bucket, wait := rd.helloBucket.Take(k.handler.cfg.Clock(), limit.HelloQuota, 0)
	if wait > 0 {
		rd.refuseHello(r, k.handler.limits.Meter.Refuse(limit.CountHello, limit.HelloQuota, wait))
		return
	}
	rd.helloBucket = bucket
	k.client, k.helloID, k.announcedFloors = h.client, r.ID, h.sendsFloors
	// An overloaded node must not blame the client with a final close code. Each step has a deadline of its own.
	k.helloTimer.pause(true)
	if err := (&handshake{hello: h, k: k, r: r}).run(); err != nil {
		e := k.clientError(r, err)
		k.helloTimer.noteDenial(e, h.resume != nil)
		rd.refuseHello(r, e)
		k.helloTimer.pause(false)
		return
	}
	k.startHeartbeat(h.heartbeatTimeout)
}

// withExample adds a whole hello to the error of a malformed first request. It is an observer's, because a peer that
// only looks would end a temporary room by leaving.
func (rd *reader) withExample(bad *wire.Error) *wire.Error {
	field, _ := bad.Details["field"].(string)
	inExample := slices.Contains([]string{"message", "id", "do", "v"}, field) || strings.HasPrefix(field, "watch")
	if rd.helloDone || !inExample {
		return bad
	}
	shown := *bad
	shown.Message += `; to watch, send {"id":1,"do":"hello","v":1,"observe":true,"watch":[{}]}`
	return &shown
}

// refuseHello answers hello with an error. The client may send another hello, unless the error is final: then the
// socket is closed.
func (rd *reader) refuseHello(r *request, e *wire.Error) {
	k := rd.k
	k.helloTimer.noteRefusal()
	k.logRefusal(e)
	k.refuse(r, e)
	switch {
	case e.Code == wire.SessionEnded:
		k.closeWith(wire.CloseSessionEnded, e.Message)
	case e.Details["reason"] == "barred":
		k.closeWith(wire.CloseRemoved, e.Message)
	}
}

// noteGreeted records in the log that the client has received the response to its join, which its pong proves: the ping
// follows that response. From then on, a hello with the same client and id comes from another client, such as a second
// tab with the same name, and must not get this peer. Any later write proves the same, and makes the command
// unnecessary.
func (rd *reader) noteGreeted() {
	k := rd.k
	if !rd.awaitsPong {
		return
	}
	rd.awaitsPong = false
	if submitted, _ := k.order.Writes(); submitted <= 1 {
		c := &fsm.Command{
			Kind: fsm.CommandGreeted, Room: k.room, Session: k.session, Caller: k.caller, Client: k.client,
			Request: k.helloID,
		}
		k.submitChecked("", c, func(*fsm.Result, error) {}) // if it fails, the second tab only replaces the first
	}
}

// helloTimer limits how long a socket may stay without a successful hello.
type helloTimer struct {
	mu       sync.Mutex
	since    time.Time
	paused   bool // the node is working on a hello, or one has succeeded
	known    bool // a hello came with a valid token, or needed none
	denied   bool // a hello was refused for its token, or for the lack of one
	stranger bool // and it was not just a resume without a token
}

func (t *helloTimer) pause(paused bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.paused = paused
}

func (t *helloTimer) noteKnown() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.known, t.denied, t.stranger = true, false, false
}

// noteRefusal starts the time again for a known client.
func (t *helloTimer) noteRefusal() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.known {
		t.since = time.Now()
	}
}

// noteDenial starts the time again after the first unauthenticated. Clients resume without a token, and fetch one only
// if their peer is gone. That can be slow after an outage, and must not end their room.
func (t *helloTimer) noteDenial(e *wire.Error, resumes bool) {
	if e.Code != wire.Unauthenticated {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.denied {
		t.since = time.Now()
	}
	t.denied, t.stranger = true, t.stranger || !resumes || e.Details["reason"] != "missing"
}

// overdue returns the close code and its text if the time is over, and otherwise 0.
func (t *helloTimer) overdue(now time.Time, allowed time.Duration) (code int, text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.paused || now.Sub(t.since) < allowed:
		return 0, ""
	case t.stranger:
		return wire.CloseUnauthenticated, "no valid token arrived in time"
	}
	// The client may only have been stalled, so the code is not a final one.
	return wire.CloseSlow, "no hello arrived in time; send it as the first request"
}
