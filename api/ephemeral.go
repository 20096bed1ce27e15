package api

import (
	"net/http"
	"sync/atomic"

	"github.com/gin-gonic/gin"

	"conclave/cluster"
	"conclave/fsm"
)

// Ephemeral messages are not logged. The node that receives one from a client checks it against its own copy of the
// state, delivers it to its watchers and relays it to the other nodes, which deliver it to theirs.

// The bounds of the ephemeral messages that wait for one slow watcher.
const (
	maxWaiting      = 1024
	maxWaitingBytes = 256 << 10
)

// sendEphemeral delivers and relays an ephemeral message, if its session allows it as of v.
func (s *Server) sendEphemeral(v *fsm.View, session *fsm.Session, by fsm.Caller, m *fsm.Message) error {
	author, no := v.Ephemeral(session, m, by)
	if no != nil {
		return no
	}
	// They have their own bucket, so that moving a cursor does not use up the peer's writes.
	var draws [maxDraws]draw
	list := appendWrites(draws[:0], &by, session.Room, session.ID, quotaOf(session), s.tokenQuota, true)
	if bad := s.meter.take(0, list...); bad != nil {
		return bad
	}
	s.hub.presence.publish(cluster.NewEphemeral(session.Room, session.ID, v.Rev(), author, m))
	return nil
}

// sendVerb handles send: a write, unless the message is ephemeral.
func (k *socket) sendVerb(r *request) {
	if !r.o.flag("ephemeral") {
		k.writeOne(r)
		return
	}
	m := r.o.message()
	if bad := r.o.done(); bad != nil {
		k.refuse(r, bad)
		return
	}
	v := k.server.node.View()
	if session, err := liveSession(v, k.room, k.session); err == nil {
		if k.mayBeOutdated(v, session, m) {
			k.confirmRefusal(r, m)
			return
		}
		k.sendEphemeral(r, v, session, m)
		return
	}
	// This node may be behind. Refuse only after a linearizable read.
	k.read(r, read{run: func(v *fsm.View) {
		session, err := liveSession(v, k.room, k.session)
		if err != nil {
			k.refuse(r, k.clientError(r, err))
			return
		}
		k.sendEphemeral(r, v, session, m)
	}})
}

// ephemeralSender is what a socket knows about its own ephemeral messages.
type ephemeralSender struct {
	sent       atomic.Uint64
	confirming atomic.Bool // a refusal waits for a linearizable read
}

// mayBeOutdated reports whether the caller lacks the right to send a message in a view that may be behind, as just
// after its role was raised. Only one such refusal at a time is checked, so that a forbidden cursor stays cheap.
func (k *socket) mayBeOutdated(v *fsm.View, session *fsm.Session, m *fsm.Message) bool {
	if !k.server.checksTokens() {
		return false
	}
	_, no := v.Ephemeral(session, m, k.caller)
	return no != nil && no.Code == fsm.CodeForbidden && k.sender.confirming.CompareAndSwap(false, true)
}

// confirmRefusal decides about a message again, after a linearizable read.
func (k *socket) confirmRefusal(r *request, m *fsm.Message) {
	sent := k.sender.sent.Load()
	k.read(r, read{slow: func() {
		v, err := k.server.node.Read(k.hub.ctx)
		k.sender.confirming.Store(false)
		var session *fsm.Session
		if err == nil {
			session, err = liveSession(v, k.room, k.session)
		}
		switch {
		case err != nil:
			k.refuse(r, k.clientError(r, err))
		case k.sender.sent.Load() != sent && mayNow(v, session, m, k.caller):
			k.answer(r, revBody(v.Rev())) // a later message has overtaken it: it may be lost, but not be late
		default:
			k.sendEphemeral(r, v, session, m)
		}
	}})
}

func mayNow(v *fsm.View, session *fsm.Session, m *fsm.Message, by fsm.Caller) bool {
	_, no := v.Ephemeral(session, m, by)
	return no == nil
}

// sendEphemeral sends an ephemeral message and answers its request.
func (k *socket) sendEphemeral(r *request, v *fsm.View, session *fsm.Session, m *fsm.Message) {
	k.remote.wrote(k.room, k.caller.User, len(m.Data))
	if err := k.server.sendEphemeral(v, session, k.caller, m); err != nil {
		k.refuse(r, k.clientError(r, err))
		return
	}
	k.sender.sent.Add(1)
	k.answer(r, revBody(v.Rev()))
}

// postEphemeral answers POST …/messages with an ephemeral message.
func (s *Server) postEphemeral(c *gin.Context, in *input, cmd *fsm.Command, m *fsm.Message) error {
	if cmd.Open != nil {
		in.refuse("open_ms", "an ephemeral message cannot open a session; leave open_ms out")
	}
	if err := in.done(); err != nil {
		return err
	}
	by, err := s.caller(in.request(), cmd.Room, "")
	if err != nil {
		return err
	}
	if err := s.mayAudit(in); err != nil {
		return err
	}
	if err := s.allowed(in.request().Context(), cmd.Room, &by, maySend(&by, m)); err != nil {
		return err
	}
	v, err := s.node.Stale()
	if err != nil {
		return err
	}
	session, err := liveSession(v, cmd.Room, cmd.Session)
	if err != nil { // this node may be behind
		if v, err = s.node.Read(in.request().Context()); err == nil {
			session, err = liveSession(v, cmd.Room, cmd.Session)
		}
	}
	if err == nil {
		in.remote.wrote(cmd.Room, by.User, len(m.Data))
		err = s.sendEphemeral(v, session, by, m)
	}
	if err != nil {
		return err
	}
	if in.auditNote() != "" {
		s.auditHTTP(in, "send_message", &by, v.Rev(), "room", cmd.Room, "topic", m.Topic)
	}
	return answer(c, http.StatusOK, v.Rev(), revBody(v.Rev())(nil))
}

// maySend refuses a caller that may never send this message.
func maySend(by *fsm.Caller, m *fsm.Message) func(*sight) error {
	send := singleOp(fsm.Operation{Kind: fsm.OpSend, Message: m})
	return neverMay(&fsm.Command{Kind: fsm.CommandTxn, Caller: *by, Txn: send})
}

// inbox has the ephemeral messages that wait for one watcher. It takes no memory while it is empty.
type inbox struct {
	// wants matches the messages that the watcher wants, nil when there can be none. The stream sets it; the hub's
	// shards read it.
	wants   atomic.Pointer[matcher]
	waiting cluster.Latest // guarded by mu of the watcher
}

// want takes over what the watcher's present filters match.
func (b *inbox) want(m *matcher) {
	if !m.messages() {
		m = nil
	}
	b.wants.Store(m)
}

// put adds the messages of a burst that the watcher wants, and reports whether there are any. self is the
// watcher's peer, "" for an observer. Callers hold mu of the watcher.
func (b *inbox) put(burst *cluster.Burst, self string, m *metrics) bool {
	match := b.wants.Load()
	if match == nil {
		return false
	}
	wanted := false
	// The stream resolves the names of recipients, since it knows the state that the watcher has reached.
	superseded, lost := b.waiting.Add(burst, func(e *cluster.Ephemeral) bool {
		own := self != "" && e.By.Peer == self
		public := e.Message.Named() == 0
		keep := (!own || e.Message.Echo) && (self != "" || public) && match.passes(e.Event())
		wanted = wanted || keep
		return keep
	}, maxWaiting, maxWaitingBytes)
	m.superseded.Add(float64(superseded))
	m.lost.Add(float64(lost))
	return wanted
}

// take removes and returns the waiting messages. Callers hold mu of the watcher.
func (b *inbox) take() []*cluster.Ephemeral { return b.waiting.Take(maxWaitingBytes) }

// sendEphemeral sends those of the messages that are for the watcher, in one frame. The stream must have
// sent all events up to v, so that no message comes from a peer that the watcher has not seen join.
// Messages whose sender's node is ahead of this one are returned; try them again later.
func (s *stream) sendEphemeral(
	es []*cluster.Ephemeral, v *fsm.View, session *fsm.Session,
) (early []*cluster.Ephemeral, err error) {
	if len(s.earlyPresence) > 0 {
		es, s.earlyPresence = append(s.earlyPresence, es...), nil
	}
	if len(es) == 0 {
		return nil, nil
	}
	buf := takeBuffer(0)
	b := append(*buf, `{"ephemeral":[`...)
	sent := 0
	for _, e := range es {
		here := session != nil && session.ID == e.Session &&
			(e.By.Kind != fsm.CallerPeer || session.Peer(e.By.Peer) != nil)
		switch {
		case !here && e.Rev > v.Rev():
			early = append(early, e)
			continue
		case !here, !s.passes(e.Event()): // not here: the session has ended, or the sender has left
			continue
		}
		if sent++; sent > 1 {
			b = append(b, ',')
		}
		b = append(b, e.Event().Encoded(encodeEphemeral)...)
	}
	b = append(b, ']', '}')
	defer giveBuffer(buf, b)
	if sent == 0 {
		return early, nil
	}
	s.metrics.ephemeral.Add(float64(sent))
	return early, s.out.frame(0, b)
}

// encodeEphemeral encodes an ephemeral message for all watchers.
func encodeEphemeral(e *fsm.Event) []byte {
	b := appendString(append(make([]byte, 0, 160+len(e.Data)), `{"topic":`...), e.Topic)
	b = appendRaw(b, "data", e.Data)
	return append(appendBy(appendName(b, "from"), e.By), '}')
}
