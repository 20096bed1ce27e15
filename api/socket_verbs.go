package api

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"strconv"
	"time"

	"github.com/gorilla/websocket"

	"conclave/client/wire"
	"conclave/fsm"
)

// request is one request of a client, from its message to its answer.
type request struct {
	id     uint64
	do     string
	o      *object // nil when the handler has returned
	answer int     // about how many bytes the answer has, if it may be large
	weight int     // bytes that count towards windowBytes until the answer is sent
	sum    uint32  // checksum of the message, which tells a repeat from another request with the same id
	repeat bool    // the client has sent it before, so the log may have applied it
	writes bool    // it is a command for the log
	ticket ticket
	at     time.Time // when it arrived
	known  bool      // there is such a verb
}

// label is the verb as metrics show it. Clients may send any word.
func (r *request) label() string {
	if r.known {
		return r.do
	}
	return "other"
}

// verbs has the handler of each verb except hello. Handlers run on the reader's goroutine in the order in
// which the requests were sent. Each reads the members of its request, refuses what is wrong, and makes
// sure that the request is answered exactly once.
var verbs = map[string]func(*socket, *request){
	"get":         (*socket).get,
	"list":        (*socket).list,
	"put":         (*socket).writeOne,
	"delete":      (*socket).writeOne,
	"update":      (*socket).writeOne,
	"append":      (*socket).writeOne,
	"remove":      (*socket).writeOne,
	"add":         (*socket).writeOne,
	"patch":       (*socket).writeOne,
	"merge":       (*socket).writeOne,
	"replace":     (*socket).writeOne,
	"txn":         (*socket).txn,
	"watch":       (*socket).watch,
	"unwatch":     (*socket).unwatch,
	"acquire":     (*socket).acquire,
	"renew":       (*socket).renew,
	"release":     (*socket).release,
	"cancel":      (*socket).cancel,
	"locks":       (*socket).locks,
	"validate":    (*socket).validate,
	"peers":       (*socket).peers,
	"send":        (*socket).sendVerb,
	"set_self":    (*socket).setSelf,
	"remove_peer": (*socket).removePeer,
	"leave":       (*socket).leave,
	"ping":        (*socket).pingVerb,
	"auth":        (*socket).auth,
}

// dispatch checks the id and the verb of a request and calls its handler.
func (k *socket) dispatch(r *request) {
	if r.id <= k.lastID && k.isUnderWay(r) {
		// The client has sent the request twice. The answer to the first copy is that to both.
		k.push(item{answer: true, weight: r.weight, send: func() error { return nil }})
		return
	}
	verb := verbs[r.do]
	r.known = verb != nil || r.do == "hello"
	r.repeat = r.id < k.helloID
	switch {
	case r.do == "hello":
		k.answerHello(r)
		return
	case !k.helloDone:
		r.o.refuse("do", "must be hello in the first request")
	case (r.id <= k.lastID || r.id == k.helloID) && !k.mayRepeat(r):
		r.o.refuse("id", "must be greater than %d, the id of the last request", max(k.lastID, k.helloID))
	case r.do == "":
		r.o.refuse("do", "is missing")
	case verb == nil:
		r.o.refuse("do", "unknown verb %q", r.do)
	}
	k.lastID = max(k.lastID, r.id)
	if bad := r.o.fault.err; bad != nil {
		k.refuse(r, bad)
		return
	}
	k.mu.Lock()
	if k.underWay == nil {
		k.underWay = make(map[uint64]*request)
	}
	k.underWay[r.id] = r
	k.mu.Unlock()
	verb(k, r)
}

// isUnderWay reports whether the same message was sent before on this connection and has no answer yet.
func (k *socket) isUnderWay(r *request) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	first := k.underWay[r.id]
	return first != nil && first.sum == r.sum
}

// mayRepeat reports whether the request was answered with unknown_outcome, and marks it as repeated. The
// log recognises it by its id.
func (k *socket) mayRepeat(r *request) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	_, ok := k.unknown[r.id]
	delete(k.unknown, r.id)
	r.repeat = r.repeat || ok
	return ok
}

// command makes a command of this socket's peer. The client's name and the request's id identify it, so
// that the log answers a repeat from memory. The checksum tells a repeat from another request with the
// same id. A repeated hello may have another token or other filters; therefore its checksum covers only
// the verb.
func (k *socket) command(r *request, kind fsm.CommandKind) *fsm.Command {
	r.writes = kind != fsm.CommandJoin
	sum := r.sum
	if kind == fsm.CommandJoin {
		sum = crc32.Checksum([]byte(r.do), castagnoli)
	}
	c := &fsm.Command{
		Kind: kind, Room: k.room, Session: k.session, Caller: k.caller,
		Client: k.client, Request: r.id, Hash: binary.BigEndian.AppendUint32(nil, sum), Hello: k.helloID,
	}
	if r.repeat { // perhaps on this connection
		c.Hello = max(c.Hello, r.id+1)
	}
	return c
}

// submit checks and charges a command and submits it. If it is applied, then is called with the result; it
// must not block. Otherwise submit answers the request with the error.
func (k *socket) submit(r *request, c *fsm.Command, then func(*fsm.Result)) {
	if !k.admit(r, c) {
		return
	}
	k.submitChecked(r.do, c, func(res *fsm.Result, err error) {
		k.server.settle(c, r.ticket, res)
		if err := outcome(res, err); err != nil {
			k.refuseCommand(r, err)
		} else {
			then(res)
		}
	})
}

// admit checks the request's form, and has the server admit its command. Otherwise it refuses the request and returns
// false.
func (k *socket) admit(r *request, c *fsm.Command) bool {
	if bad := r.o.done(); bad != nil {
		k.refuse(r, bad)
		return false
	}
	var err error
	r.ticket, err = k.server.admit(k.hub.ctx, c, arrival{
		from: k.remote, session: k.session, quota: k.quota, repeat: r.repeat, pipelined: !k.isIdle(),
	})
	if err != nil {
		k.refuse(r, k.clientError(r, err))
	}
	return err == nil
}

// isIdle reports whether all writes have their results. Others may still change what the caller may do: then only the
// log can decide about the next write.
func (k *socket) isIdle() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.submitted == k.completed
}

// submitChecked submits a command that has passed admit, or needs no such check. verb is that of the client's
// request, "" if there is none. Reads sent after it wait until done has returned; done must not block.
func (k *socket) submitChecked(verb string, c *fsm.Command, done func(*fsm.Result, error)) {
	k.mu.Lock()
	k.submitted++
	number := k.submitted
	k.mu.Unlock()
	k.submitTraced(verb, c, func(res *fsm.Result, err error) {
		defer k.recoverPanic()
		done(res, err)
		k.mu.Lock()
		defer k.mu.Unlock()
		k.complete(number)
		k.startReads()
	})
}

// complete notes that a write has its result. An overloaded node refuses a write at once, while earlier ones are under
// way; the reads after them still have to wait. Callers hold mu.
func (k *socket) complete(number uint64) {
	if number != k.completed+1 {
		if k.early == nil {
			k.early = make(map[uint64]struct{})
		}
		k.early[number] = struct{}{}
		return
	}
	for more := true; more; _, more = k.early[k.completed+1] {
		k.completed++
		delete(k.early, k.completed)
	}
}

// writeOne handles all verbs that are a single write.
func (k *socket) writeOne(r *request) {
	op := r.o.operation(r.do, k.caller)
	c := k.command(r, fsm.CommandTxn)
	c.Txn = singleOp(op)
	kind := op.Kind // so that the closure does not keep op in memory
	// A result without a refusal has one OpResult for the one operation.
	k.submit(r, c, func(res *fsm.Result) {
		k.answer(r, func(b []byte) []byte { return appendVerb(b, kind, res) })
	})
}

func (k *socket) txn(r *request) {
	c := k.command(r, fsm.CommandTxn)
	c.Txn = r.o.transaction(k.caller)
	r.answer = answerSize(c.Txn)
	k.addWeight(r, r.answer)
	k.submit(r, c, func(res *fsm.Result) {
		k.answer(r, func(b []byte) []byte { return appendTxnResult(b, c.Txn, res) })
	})
}

// valueBytes is the size that is assumed for each value in the answer to a transaction: the limit of the
// standard profile.
const valueBytes = 64 << 10

// answerSize is about how large the answer to a transaction can be. A short one may have a long answer, so this counts
// the values that it may return.
func answerSize(t *fsm.Txn) int {
	values := 0
	for _, branch := range [][]fsm.Operation{t.Then, t.Else} {
		for i := range branch {
			if kind := branch[i].Kind; kind == fsm.OpGet || computes(kind) {
				values++
			}
		}
	}
	return min(values*valueBytes, maxBodyBytes)
}

func (k *socket) setSelf(r *request) {
	if !k.requirePeer(r) {
		return
	}
	// A member that is left out stays unchanged; an empty string clears it.
	c := k.command(r, fsm.CommandSetPeer)
	c.Target = k.caller.Peer
	c.SetPeer = &fsm.SetPeer{
		Data: r.o.raw("data"), Name: r.o.optional("name", maxPeerName), Ref: r.o.optional("ref", maxPeerRef),
	}
	if c.SetPeer.Data == nil && c.SetPeer.Name == nil && c.SetPeer.Ref == nil {
		r.o.refuse("do", "set_self needs at least one of data, name, ref")
	}
	k.submit(r, c, func(res *fsm.Result) { k.answer(r, revBody(res.Rev)) })
}

// removePeer removes a peer from the room, and keeps its user out until the session ends, unless bar is false. The
// peer's socket is closed with 4102.
func (k *socket) removePeer(r *request) {
	c := k.command(r, fsm.CommandLeave)
	c.Target, _ = r.o.str("peer")
	c.Bar = !r.o.has("bar") || r.o.flag("bar")
	if c.Reason = "removed"; badID(c.Target) {
		r.o.refuse("peer", "is not the id of a peer")
	}
	k.submit(r, c, func(res *fsm.Result) {
		k.start(func() { // a log may block
			k.server.auditOverSocket(fmt.Sprintf("%s/%d", k.caller.Peer, r.id), k.remote, c, res)
		})
		k.answer(r, revBody(res.Rev))
	})
}

// auth gives the caller's peer the role and the variables of another token of its user. On a server without tokens it
// changes nothing.
func (k *socket) auth(r *request) {
	if !k.requirePeer(r) {
		return
	}
	shown, ok := tokenIn(r.o)
	if !ok {
		r.o.refuse("token", "is missing")
	}
	if bad := r.o.done(); bad != nil {
		k.refuse(r, bad)
		return
	}
	if !k.server.checksTokens() {
		k.answerRole(r)
		return
	}
	who, by, err := k.server.holderOf(k.hub.ctx, shown, k.room, k.remote.addr)
	if err == nil && (by.User != k.caller.User || who.isHidden()) {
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
func (k *socket) answerRole(r *request) {
	role := ""
	if sess := k.server.node.View().Session(k.room); sess != nil {
		if p := sess.Peer(k.caller.Peer); p != nil {
			role = p.Role
		}
	}
	k.answer(r, func(b []byte) []byte { return append(appendString(append(b, `{"role":`...), role), '}') })
}

// leave removes the caller's own peer. The connection is closed after the answer, so everything that was sent before is
// answered first. Meanwhile the socket reads nothing more.
func (k *socket) leave(r *request) {
	if bad := r.o.done(); bad != nil {
		k.refuse(r, bad)
		return
	}
	k.awaitAnswers()
	if k.caller.Kind != fsm.CallerPeer {
		k.answer(r, emptyBody)
		k.closeWith(websocket.CloseNormalClosure, "left")
		return
	}
	// From now on checkPeer must not close the socket when the peer is gone. If the leave fails, finish ends the
	// peer's attachment.
	k.setLeaving(true, false)
	c := k.command(r, fsm.CommandLeave)
	c.Target, c.Reason = k.caller.Peer, "left"
	k.submitChecked(r.do, c, func(res *fsm.Result, err error) {
		if err := outcome(res, err); err != nil {
			k.setLeaving(false, false)
			k.refuse(r, k.clientError(r, err))
			return
		}
		k.setLeaving(true, true)
		k.answer(r, emptyBody)
		k.closeWith(websocket.CloseNormalClosure, "left")
	})
}

func (k *socket) setLeaving(leaving, left bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.leaving, k.left = leaving, left
}

func (k *socket) pingVerb(r *request) {
	if bad := r.o.done(); bad != nil {
		k.refuse(r, bad)
		return
	}
	k.answer(r, func(b []byte) []byte {
		b = strconv.AppendUint(append(b, `{"rev":`...), k.stream.cursor, 10)
		return append(appendTime(appendName(b, "now"), wallNow()), '}')
	})
}

// requirePeer refuses a verb for observers, and reports whether the caller is a peer.
func (k *socket) requirePeer(r *request) bool {
	if k.caller.Kind != fsm.CallerPeer {
		k.refuse(r, badRequest("do", "only peers may use %s; send hello without observe", r.do))
		return false
	}
	return true
}
