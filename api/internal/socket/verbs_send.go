package socket

import (
	"sync/atomic"

	"conclave/api/internal/protocol"
	"conclave/fsm"
)

// sendVerb handles send: a write, unless the message is ephemeral.
func (k *Socket) sendVerb(r *request) {
	if !r.O.Flag("ephemeral") {
		k.writeOne(r)
		return
	}
	m := r.O.Message()
	if bad := r.O.Done(); bad != nil {
		k.refuse(r, bad)
		return
	}
	v := k.handler.node.View()
	if session, err := protocol.LiveSession(v, k.room, k.session); err == nil {
		if k.beginConfirmation(v, session, m) {
			k.confirmRefusal(r, m)
			return
		}
		k.sendEphemeral(r, v, session, m)
		return
	}
	// This node may be behind. Refuse only after a linearizable read.
	k.read(r, read{run: func(v *fsm.View) {
		session, err := protocol.LiveSession(v, k.room, k.session)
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

// beginConfirmation reports whether a message is forbidden in a view that may be stale, as just after the caller's role
// was raised. If so, it sets sender.confirming, and confirmRefusal must follow. Only one refusal at a time is
// confirmed, so that a stream of forbidden cursor positions stays cheap.
func (k *Socket) beginConfirmation(v *fsm.View, session *fsm.Session, m *fsm.Message) bool {
	if !k.handler.svc.ChecksTokens() {
		return false
	}
	_, no := v.Ephemeral(session, m, k.caller)
	return no != nil && no.Code == fsm.CodeForbidden && k.sender.confirming.CompareAndSwap(false, true)
}

// confirmRefusal decides about a message again, after a linearizable read.
func (k *Socket) confirmRefusal(r *request, m *fsm.Message) {
	sent := k.sender.sent.Load()
	k.read(r, read{slow: func() {
		v, err := k.handler.node.Read(k.hub.Ctx)
		k.sender.confirming.Store(false)
		var session *fsm.Session
		if err == nil {
			session, err = protocol.LiveSession(v, k.room, k.session)
		}
		switch {
		case err != nil:
			k.refuse(r, k.clientError(r, err))
		case k.sender.sent.Load() != sent && mayNow(v, session, m, k.caller):
			k.answer(r, protocol.RevBody(v.Rev())) // a later message has overtaken it: it may be lost, but not be late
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
func (k *Socket) sendEphemeral(r *request, v *fsm.View, session *fsm.Session, m *fsm.Message) {
	k.remote.Wrote(k.room, k.caller.User, len(m.Data))
	if err := k.handler.hub.SendEphemeral(v, session, k.caller, m); err != nil {
		k.refuse(r, k.clientError(r, err))
		return
	}
	k.sender.sent.Add(1)
	k.answer(r, protocol.RevBody(v.Rev()))
}
