package api

import (
	"strconv"

	"conclave/client/wire"
	"conclave/fsm"
)

// maxUnknown bounds the ids that a client may repeat on the same connection. It can repeat others on its
// next connection.
const maxUnknown = 1024

// answer answers a request with success; body appends the value of "ok". body runs on the writer's
// goroutine, so an answer takes memory only while it is written.
func (k *socket) answer(r *request, body func([]byte) []byte) {
	k.push(item{answer: true, weight: r.weight, request: r, send: func() error { return k.sendOK(r, body) }})
}

// refuse answers a request with an error.
func (k *socket) refuse(r *request, e *wire.Error) {
	if k.mustRepeat(r, e) {
		k.closeWith(wire.CloseNoQuorum, "repeat the write on a new connection: "+string(e.Code))
		k.push(item{answer: true, weight: r.weight, request: r, send: func() error { return nil }})
		return
	}
	if e.Retry == wire.RetryUnknown {
		k.mu.Lock()
		if k.unknown == nil {
			k.unknown = make(map[uint64]struct{})
		}
		if len(k.unknown) < maxUnknown {
			k.unknown[r.id] = struct{}{}
		}
		k.mu.Unlock()
	}
	k.push(item{answer: true, weight: r.weight, request: r, send: func() error { return k.sendError(r, e) }})
}

// agentThatForgetsRepeats is the `agent`, as JSON, of the TypeScript clients of 41fff5e and bc2f171.
const agentThatForgetsRepeats = `"js"`

// mustRepeat reports whether a refusal must be withheld, so that the client reconnects and repeats the same request.
// "safe" says only that this copy of a write was not applied. Pages that are already deployed take it to mean that no
// copy was, and would apply the write a second time under a new id.
func (k *socket) mustRepeat(r *request, e *wire.Error) bool {
	return r.repeat && r.writes && e.Retry == wire.RetrySafe && k.forgetsRepeats
}

// refuseCommand answers a request whose command was refused or failed. For a locked key it first asks the
// leader how much time the holder has left, on a goroutine of its own.
func (k *socket) refuseCommand(r *request, err error) {
	if no, ok := err.(*fsm.Refusal); ok && no.Code == fsm.CodeLocked {
		k.start(func() { k.refuse(r, k.clientError(r, k.server.explainLocked(k.hub.ctx, k.room, err))) })
		return
	}
	k.refuse(r, k.clientError(r, err))
}

// clientError translates an error for the client. It logs an error that is a bug, and hides its text.
func (k *socket) clientError(r *request, err error) *wire.Error {
	e := wireError(err)
	if e.Code == wire.Internal {
		e = k.server.internalError(err, "room", k.room, "do", r.do)
	}
	return e
}

// push appends an item to the writer's queue.
func (k *socket) push(it item) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if r := it.request; r != nil && k.underWay[r.id] == r {
		delete(k.underWay, r.id)
	}
	if !k.closed {
		k.queue = append(k.queue, it)
		k.wakeWriter()
	}
}

// sendOK, sendError and send add one frame to the outbox, which the writer flushes. Call them on its goroutine.
func (k *socket) sendOK(r *request, body func([]byte) []byte) error {
	k.server.metrics.answered(r.label(), r.at)
	done, bad := k.remote.reserve(k.hub.ctx, r.answer)
	if bad != nil {
		return errSlow
	}
	defer done()
	return k.send(r.answer, func(b []byte) []byte {
		b = strconv.AppendUint(append(b, `{"id":`...), r.id, 10)
		return append(body(append(b, `,"ok":`...)), '}')
	})
}

func (k *socket) sendError(r *request, e *wire.Error) error {
	k.server.metrics.answered(r.label(), r.at)
	k.server.metrics.errors.WithLabelValues(string(e.Code)).Inc()
	return k.send(0, func(b []byte) []byte {
		b = strconv.AppendUint(append(b, `{"id":`...), r.id, 10)
		return append(append(append(b, `,"error":`...), marshal(e)...), '}')
	})
}

// bytes is about how large the frame will be, 0 for a small one.
func (k *socket) send(bytes int, appendTo func([]byte) []byte) error {
	buf := takeBuffer(bytes)
	b := appendTo(*buf)
	defer giveBuffer(buf, b)
	k.remote.charge(len(b))
	return k.out.frame(0, b)
}

// revBody appends the body of answers that have nothing else to say.
func revBody(rev uint64) func([]byte) []byte {
	return func(b []byte) []byte {
		return append(strconv.AppendUint(append(b, `{"rev":`...), rev, 10), '}')
	}
}

func emptyBody(b []byte) []byte { return append(b, '{', '}') }
