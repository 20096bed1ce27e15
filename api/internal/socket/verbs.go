package socket

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"net/http"
	"strconv"
	"time"

	"github.com/gorilla/websocket"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/series"
	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/fsm"
)

// request is one request of a client, from its message to its answer.
type request struct {
	floors
	ID          uint64
	do          string
	O           *protocol.Object // nil when the handler has returned
	session     string           // in which alone a write may be applied, if the client names one
	answerBytes int              // expected bytes of the answer, if it may be large
	valueBytes  int              // of the values in its result that weight does not cover
	weight      int              // bytes that count towards the window until the answer is sent
	sum         uint32           // checksum of the message, which tells a repeat from another request with the same id
	repeat      bool             // the client has sent it before, so the log may have applied it
	writes      bool             // it is a command for the log
	hasTime     bool             // it has passed the check for overload
	noMemory    *wire.Error      // the budget has no room to decode it
	ticket      service.Ticket
	at          time.Time // when it arrived
	known       bool      // there is such a verb
}

// label is the verb as metrics show it. Clients may send any word.
func (r *request) label() string {
	if r.known {
		return r.do
	}
	return "other"
}

// verbs has the handler of each verb except hello. Handlers run on the reader's goroutine in the order in
// which the requests were sent. Each reads the fields of its request, refuses what is wrong, and makes sure that the
// request is answered exactly once.
var verbs = withComputingVerbs(map[string]func(*Socket, *request){
	"get":         (*Socket).get,
	"list":        (*Socket).list,
	"put":         (*Socket).writeOne,
	"delete":      (*Socket).writeOne,
	"merge":       (*Socket).writeOne,
	"replace":     (*Socket).writeOne,
	"txn":         (*Socket).txn,
	"writes":      (*Socket).writes,
	"watch":       (*Socket).watch,
	"unwatch":     (*Socket).unwatch,
	"tally":       (*Socket).tally,
	"acquire":     (*Socket).acquire,
	"renew":       (*Socket).renew,
	"release":     (*Socket).release,
	"cancel":      (*Socket).cancel,
	"locks":       (*Socket).locks,
	"validate":    (*Socket).validate,
	"peers":       (*Socket).peers,
	"send":        (*Socket).sendVerb,
	"messages":    (*Socket).messages,
	"set_self":    (*Socket).setSelf,
	"remove_peer": (*Socket).removePeer,
	"set_role":    (*Socket).setRole,
	"end":         (*Socket).end,
	"leave":       (*Socket).leave,
	"ping":        (*Socket).pingVerb,
	"auth":        (*Socket).auth,

	"delete_message": (*Socket).writeOne,
})

func withComputingVerbs(handlers map[string]func(*Socket, *request)) map[string]func(*Socket, *request) {
	for verb := range fsm.ComputingVerbs() {
		handlers[verb.Name] = (*Socket).writeOne
	}
	return handlers
}

// command makes a command of this socket's peer. The client's name and the request's id identify it, so
// that the log answers a repeat from memory. The checksum tells a repeat from another request with the
// same id. A repeated hello may have another token or other filters; therefore its checksum covers only
// the verb.
func (k *Socket) command(r *request, kind fsm.CommandKind) *fsm.Command {
	r.writes = kind != fsm.CommandJoin
	sum := r.sum
	if kind == fsm.CommandJoin {
		sum = crc32.Checksum([]byte(r.do), castagnoli)
	}
	if r.writes && r.O != nil {
		k.takeSession(r)
	}
	c := &fsm.Command{
		Kind: kind, Room: k.room, Session: cmp.Or(k.session, r.session), Caller: k.caller,
		Client: k.client, Request: r.ID, Hash: binary.BigEndian.AppendUint32(nil, sum), Hello: k.helloID,
	}
	switch {
	case r.repeat: // perhaps on this connection
		c.Hello = max(c.Hello, r.ID+1)
	case r.writes && k.caller.Kind != fsm.CallerPeer:
		// The session may drop an observer's record while it is connected. If this write creates a new record, that must
		// refuse all earlier ids, and not only those below the hello.
		c.Hello = r.ID
	}
	return k.withFloors(c, r.floors)
}

// featureWriteSession tells an observer that this node accepts the field session in a write. It needs no rules, because
// every release applies a command only in the session that the command names.
const featureWriteSession = "write_session"

// takeSession reads the session that a write names. An observer outlives sessions, and only the client knows which of
// them it had seen when it made the write.
func (k *Socket) takeSession(r *request) {
	if !r.O.Has("session") {
		return
	}
	r.session, _ = r.O.Str("session")
	if protocol.BadID(r.session) {
		r.O.Refuse("session", "is not the id of a session")
	} else if k.session != "" && r.session != k.session {
		r.O.Refuse("session", "is not the session of this peer")
	}
}

// submit checks and charges a command and submits it. If it is applied, then is called with the result; it
// must not block. Otherwise submit answers the request with the error.
func (k *Socket) submit(r *request, c *fsm.Command, then func(*fsm.Result)) {
	if !k.admit(r, c) {
		return
	}
	k.submitChecked(r.do, c, func(res *fsm.Result, err error) {
		k.handler.svc.Settle(c, r.ticket, res)
		r.valueBytes = max(0, protocol.ValueBytes(res)-r.answerBytes)
		if err := protocol.Outcome(res, err); err != nil {
			k.refuseCommand(r, err)
		} else {
			then(res)
		}
	})
}

// admit checks the request's form, and has the server admit its command. Otherwise it refuses the request and returns
// false.
func (k *Socket) admit(r *request, c *fsm.Command) bool {
	if bad := r.O.Done(); bad != nil {
		k.refuse(r, bad)
		return false
	}
	k.awaitSeries()
	if k.isBackend.Load() && k.handler.svc.HasLongBacklog(c) {
		k.window.AwaitEarlier(k.reader.ctx)
	}
	// Writes without a result may still change what the caller may do. Then only the log can decide about this one.
	submitted, completed := k.order.Writes()
	var err error
	r.ticket, err = k.handler.svc.Admit(k.reader.ctx, c, service.Arrival{
		From: k.remote, Session: k.session, Repeat: r.repeat, Pipelined: submitted > completed, HasTime: r.hasTime,
	})
	if err != nil {
		k.refuse(r, k.clientError(r, err))
		if errors.Is(err, limit.ErrOverload) {
			k.reader.giveWay()
		}
	}
	return err == nil
}

// submitChecked submits a command that has passed admit, or needs no such check. verb is that of the client's
// request, "" if there is none. Reads sent after it wait until done has returned; done must not block.
func (k *Socket) submitChecked(verb string, c *fsm.Command, done func(*fsm.Result, error)) {
	number := k.order.Submit()
	k.submitTraced(verb, c, func(res *fsm.Result, err error) {
		defer k.recoverPanic()
		done(res, err)
		if k.order.Complete(number) {
			k.start(k.runReads)
		}
	})
}

// writeOne handles all verbs that are a single write.
func (k *Socket) writeOne(r *request) {
	op := r.O.Operation(r.do, k.caller)
	c := k.command(r, fsm.CommandTxn)
	c.Txn = protocol.SingleOp(op)
	kind := op.Kind // so that the closure does not keep op in memory
	// A result without a refusal has one OpResult for the one operation.
	k.submit(r, c, func(res *fsm.Result) {
		k.answer(r, func(b []byte) []byte { return protocol.AppendVerb(b, kind, res) })
	})
}

func (k *Socket) txn(r *request) {
	c := k.command(r, fsm.CommandTxn)
	c.Txn = r.O.Transaction(k.caller)
	if bad := r.O.Done(); bad != nil {
		k.refuse(r, bad)
		return
	}
	k.reader.expectAnswer(r, protocol.AnswerSize(c.Txn))
	k.submit(r, c, func(res *fsm.Result) {
		k.answer(r, func(b []byte) []byte { return protocol.AppendTxnResult(b, c.Txn, res) })
	})
}

// writes handles a request with several independent writes. They take the ids from the request's own on. A goroutine
// works through them, so that the reader can still answer pings.
func (k *Socket) writes(r *request) {
	list := r.O.Writes(k.caller)
	k.takeSession(r)
	last := r.ID + uint64(len(list)) - 1
	if last >= protocol.MaxNumber || r.ID < k.helloID && k.helloID <= last {
		r.O.Refuse("id", "must be the first of %d unused ids, one for each write", len(list))
	}
	if bad := r.O.Done(); bad != nil {
		k.refuse(r, bad)
		return
	}
	k.reader.lastID, r.writes = max(k.reader.lastID, last), true
	s := &series.Series{
		Node: k.handler.node, Service: k.handler.svc, Limits: k.handler.limits, Lane: k.lane, Room: k.room,
		Arrival:   service.Arrival{From: k.remote, Session: k.session, Repeat: r.repeat, HasTime: true},
		Translate: func(err error) *wire.Error { return k.clientError(r, err) },
	}
	held := 0
	for i, w := range list {
		part := &request{ID: r.ID + uint64(i), session: r.session, sum: r.sum, repeat: r.repeat, floors: r.floors}
		held += s.Add(w, k.command(part, fsm.CommandTxn))
	}
	k.reader.expectAnswer(r, min(held, 2*protocol.MaxBodyBytes))
	k.awaitSeries()
	ended, number := make(chan struct{}), k.order.Submit()
	k.seriesEnded = ended
	k.start(func() {
		defer close(ended)
		k.runSeries(r, s)
		if k.order.Complete(number) {
			k.start(k.runReads)
		}
	})
}

// awaitSeries keeps the reader from submitting a command that would overtake the rest of a request `writes`.
func (k *Socket) awaitSeries() {
	if k.seriesEnded != nil {
		defer k.reader.Waited(time.Now())
		<-k.seriesEnded
		k.seriesEnded = nil
	}
}

func (k *Socket) runSeries(r *request, s *series.Series) {
	status := http.StatusOK
	if tracer := k.handler.cfg.Tracer; tracer != nil {
		var end func(int)
		s.Span, end = tracer.Start(nil, "socket "+r.do, k.room)
		defer func() { end(status) }()
	}
	var w work
	w.Start()
	bad := s.Run(w.In(k.hub.Ctx))
	k.handler.limits.Throttle.Request(k.remote.Addr, k.caller.Address, w.Lap(), 0)
	if bad != nil {
		status = wire.Codes[bad.Code].Status
		k.refuse(r, bad)
		return
	}
	r.answerBytes = min(r.answerBytes, s.Size())
	r.valueBytes = s.Size() - r.answerBytes
	k.answer(r, func(b []byte) []byte { return s.AppendOutcomes(b, k.handler.metrics) })
}

func (k *Socket) setSelf(r *request) {
	if !k.requirePeer(r) {
		return
	}
	// A field that is left out stays unchanged; an empty string clears it.
	c := k.command(r, fsm.CommandSetPeer)
	c.Target = k.caller.Peer
	c.SetPeer = &fsm.SetPeer{
		Data: r.O.Raw("data"), Name: r.O.Optional("name", protocol.MaxPeerName),
		Ref: r.O.Optional("ref", protocol.MaxPeerRef),
	}
	if c.SetPeer.Data == nil && c.SetPeer.Name == nil && c.SetPeer.Ref == nil {
		r.O.Refuse("do", "set_self needs at least one of data, name, ref")
	}
	k.submit(r, c, func(res *fsm.Result) { k.answer(r, protocol.RevBody(res.Rev)) })
}

// auth gives the caller's peer the role and the variables of another token of its user. On a server without tokens it
// changes nothing.
func (k *Socket) auth(r *request) {
	if !k.requirePeer(r) {
		return
	}
	shown, ok := service.TokenIn(r.O)
	if !ok {
		r.O.Refuse("token", "is missing")
	}
	if bad := r.O.Done(); bad != nil {
		k.refuse(r, bad)
		return
	}
	if !k.handler.svc.ChecksTokens() {
		k.answerRole(r)
		return
	}
	who, by, err := k.handler.svc.HolderOf(k.reader.ctx, shown, k.room, k.remote.Addr)
	if err == nil && (by.User != k.caller.User || who.IsHidden()) {
		err = wire.Errorf(wire.Forbidden, "the token is not for a peer of this user").With("action", "auth")
	}
	if err != nil {
		k.refuse(r, k.clientError(r, err))
		return
	}
	c := k.command(r, fsm.CommandAuth)
	c.Caller.Token = by.Token
	k.submit(r, c, func(*fsm.Result) { k.answerRole(r) })
}

// answerRole answers with the role that the caller's peer has now.
func (k *Socket) answerRole(r *request) {
	role := ""
	if sess := k.handler.node.View().Session(k.room); sess != nil {
		if p := sess.Peer(k.caller.Peer); p != nil {
			role = p.Role
		}
	}
	k.answer(r, func(b []byte) []byte { return append(protocol.AppendString(append(b, `{"role":`...), role), '}') })
}

// leave removes the caller's own peer. The connection is closed after the answer, so everything that was sent before is
// answered first. Meanwhile the socket reads nothing more.
func (k *Socket) leave(r *request) {
	if bad := r.O.Done(); bad != nil {
		k.refuse(r, bad)
		return
	}
	k.window.AwaitEarlier(k.reader.ctx)
	if k.caller.Kind != fsm.CallerPeer {
		k.answer(r, emptyBody)
		k.closeAfterAnswers(websocket.CloseNormalClosure, "left")
		return
	}
	// From now on the writer must not close the socket when the peer is gone. If the connection ends before the
	// result, finish repeats the leave.
	k.attachment.setLeaving(true, false)
	c := k.command(r, fsm.CommandLeave)
	c.Target, c.Reason = k.caller.Peer, "left"
	// The response is not remembered. A client that has lost it joins as a new peer, which its repeat must remove.
	c.Client, c.Request, c.Hash, c.Hello = "", 0, nil, 0
	c.Floor, c.WaitFloor = 0, 0
	k.submitChecked(r.do, c, func(res *fsm.Result, err error) {
		if err := protocol.Outcome(res, err); err != nil && (!r.repeat || k.hasPeer()) {
			k.attachment.setLeaving(false, false)
			k.refuse(r, k.clientError(r, err))
			return
		}
		k.attachment.setLeaving(true, true)
		k.answer(r, emptyBody)
		k.closeAfterAnswers(websocket.CloseNormalClosure, "left")
	})
}

// hasPeer reports whether the caller's peer is still in the room.
func (k *Socket) hasPeer() bool {
	session := k.handler.node.View().Session(k.room)
	return session != nil && session.Peer(k.caller.Peer) != nil
}

func (k *Socket) pingVerb(r *request) {
	if bad := r.O.Done(); bad != nil {
		k.refuse(r, bad)
		return
	}
	k.answer(r, func(b []byte) []byte {
		b = strconv.AppendUint(append(b, `{"rev":`...), k.writer.stream.Cursor, 10)
		return append(protocol.AppendTime(protocol.AppendName(b, "now"), protocol.WallNow()), '}')
	})
}

// requirePeer refuses a verb for observers, and reports whether the caller is a peer.
func (k *Socket) requirePeer(r *request) bool {
	if k.caller.Kind != fsm.CallerPeer {
		k.refuse(r, protocol.BadRequest("do", "only peers may use %s; send hello without observe", r.do))
		return false
	}
	return true
}

// submitTraced submits a command and records a span for it. name is "" for the server's own commands, which get no
// span.
func (k *Socket) submitTraced(name string, c *fsm.Command, done func(*fsm.Result, error)) {
	if name == "" || k.handler.cfg.Tracer == nil {
		k.lane.Submit(c, done)
		return
	}
	span, end := k.handler.cfg.Tracer.Start(nil, "socket "+name, c.Room)
	k.lane.SubmitTraced(span, c, func(res *fsm.Result, err error) {
		done(res, err)
		status := http.StatusOK
		if err := protocol.Outcome(res, err); err != nil {
			status = wire.Codes[protocol.WireError(err).Code].Status
		}
		end(status)
	})
}
