package socket

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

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
	if bad := k.handler.svc.ChargeEphemeral(k.room, k.session, &k.caller, m); bad != nil {
		k.refuse(r, bad)
		return
	}
	v := k.handler.node.View()
	if session, err := protocol.LiveSession(v, k.room, k.session); err == nil {
		if k.beginConfirmation(v, session, m) {
			k.confirmRefusal(r, m)
			return
		}
		if k.reader.fate = k.holdBack(r, v, session, m); k.reader.fate != heldBack {
			k.sendEphemeral(r, v, session, m)
		}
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

	mu        sync.Mutex    // held while messages are delivered, which keeps their order; never taken under Socket.mu
	held      []heldMessage // the oldest first
	releasing bool          // a goroutine waits to deliver them
}

type heldMessage struct {
	r *request
	m *fsm.Message
}

// maxHeld is how many ephemeral messages of one socket are held back at most.
const maxHeld = 16

// fate is what has become of a frame, as far as reader.charge needs to know.
type fate uint8

const (
	notEphemeral fate = iota
	passed
	heldBack
	overflowed // it was delivered early, because too many were held
)

// holdBack keeps a message until the reader's holdUntil, and drops the one that it outdates. So the last value of a
// cursor or of presence is always delivered.
func (k *Socket) holdBack(r *request, v *fsm.View, session *fsm.Session, m *fsm.Message) fate {
	wait, s := time.Until(k.reader.holdUntil), &k.sender
	if wait <= 0 || !mayNow(v, session, m, k.caller) {
		return passed
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.IndexFunc(s.held, func(old heldMessage) bool { return outdates(m, old.m) }); i >= 0 {
		k.answer(s.held[i].r, protocol.RevBody(v.Rev()))
		k.handler.metrics.Superseded.Inc()
		s.held = slices.Delete(s.held, i, i+1)
	}
	if len(s.held) == maxHeld {
		return overflowed
	}
	s.sent.Add(1)
	if s.held = append(s.held, heldMessage{r, m}); !s.releasing {
		s.releasing = true
		k.start(func() {
			time.Sleep(wait)
			s.mu.Lock()
			defer s.mu.Unlock()
			began := time.Now()
			s.releasing = false
			k.deliverHeld()
			k.handler.limits.Throttle.Request(k.remote.Addr, k.caller.Address, time.Since(began), 0)
		})
	}
	return heldBack
}

func outdates(m, old *fsm.Message) bool {
	to, oldTo := m.Recipients(), old.Recipients()
	return m.Topic == old.Topic && m.Echo == old.Echo && slices.EqualFunc(to[:], oldTo[:], slices.Equal)
}

// deliverHeld delivers the messages that were held back. Callers hold sender.mu.
func (k *Socket) deliverHeld() {
	for _, h := range k.sender.held {
		v := k.handler.node.View()
		if session, err := protocol.LiveSession(v, k.room, k.session); err != nil {
			k.refuse(h.r, k.clientError(h.r, err))
		} else {
			k.deliver(h.r, v, session, h.m)
		}
	}
	k.sender.held = nil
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
	k.sender.mu.Lock()
	defer k.sender.mu.Unlock()
	k.deliverHeld()
	k.deliver(r, v, session, m)
}

func (k *Socket) deliver(r *request, v *fsm.View, session *fsm.Session, m *fsm.Message) {
	k.handler.svc.NoteWrite(k.remote, k.room, &k.caller, len(m.Data))
	if err := k.handler.hub.SendEphemeral(v, session, k.caller, m); err != nil {
		k.refuse(r, k.clientError(r, err))
		return
	}
	k.sender.sent.Add(1)
	k.answer(r, protocol.RevBody(v.Rev()))
}
