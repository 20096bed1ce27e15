package socket

import (
	"errors"
	"strconv"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/watch"
	"conclave/client/wire"
	"conclave/fsm"
)

// answer answers a request with success; body appends the value of "ok". body runs on the writer's
// goroutine, so an answer takes memory only while it is written.
func (k *Socket) answer(r *request, body func([]byte) []byte) {
	k.pushAnswer(r, func() error { return k.writer.sendOK(r, body) })
}

// refuse answers a request with an error.
func (k *Socket) refuse(r *request, e *wire.Error) {
	if e.Retry == wire.RetryUnknown {
		k.ids.AllowRepeat(r.ID)
	}
	k.pushAnswer(r, func() error { return k.writer.sendError(r, e) })
}

// refuseCommand answers a request whose command was refused or failed. For a locked key it first asks the
// leader how much time the holder has left, on a goroutine of its own.
func (k *Socket) refuseCommand(r *request, err error) {
	if no, ok := errors.AsType[*fsm.Refusal](err); ok && no.Code == fsm.CodeLocked {
		k.start(func() { k.refuse(r, k.clientError(r, k.handler.svc.ExplainLocked(k.hub.Ctx, k.room, err))) })
		return
	}
	k.refuse(r, k.clientError(r, err))
}

// clientError translates an error for the client. It logs an error that is a bug, and hides its text.
func (k *Socket) clientError(r *request, err error) *wire.Error {
	e := protocol.WireError(err)
	if e.Code == wire.Internal {
		e = k.handler.svc.InternalError(err, "room", k.room, "do", r.do)
	}
	if e.Code == wire.NotFound && k.attachment.wasRemoved() { // as for the requests that come after the close
		e = wire.Errorf(wire.Forbidden, peerRemoved).With("reason", "removed")
	}
	return e
}

// item is one entry of the writer's queue.
type item struct {
	send    func() error // runs on the writer's goroutine
	answer  bool         // sending it takes a request of this weight out of the window
	closes  bool         // it only closes the socket
	weight  int
	request *request // the request that gets no further answer, if any
}

// pushAnswer queues the last answer to a request.
func (k *Socket) pushAnswer(r *request, send func() error) {
	k.push(item{answer: true, weight: r.weight, request: r, send: send})
}

// push appends an item to the writer's queue.
func (k *Socket) push(it item) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if r := it.request; r != nil {
		k.ids.End(r.ID, r.sum) // under mu, so that the refusal of a later copy is queued behind this answer
		k.mail.inbox.AddResults(r.valueBytes)
	}
	if !k.closed {
		k.mail.queue = append(k.mail.queue, it)
		k.wakeWriter()
	}
}

func emptyBody(b []byte) []byte { return append(b, '{', '}') }

// sendOK and sendError add one frame to the outbox, which the writer flushes.
func (w *writer) sendOK(r *request, body func([]byte) []byte) error {
	return w.respond(r, r.answerBytes+r.valueBytes, func(b []byte) []byte { return body(append(b, `,"ok":`...)) })
}

func (w *writer) sendError(r *request, e *wire.Error) error {
	w.k.handler.metrics.Errors.WithLabelValues(string(e.Code)).Inc()
	if w.stream != nil { // before that, only the reader may use the caller
		w.k.logRefusal(e)
	}
	return w.respond(r, r.valueBytes, func(b []byte) []byte { return append(append(b, `,"error":`...), protocol.Marshal(e)...) })
}

func (k *Socket) logRefusal(e *wire.Error) {
	if k.handler.svc.LogsRefusals() {
		k.handler.svc.LogRefusal(k.room, &k.caller, e)
	}
}

// respond waits for a place for about so many bytes in the node's budget, and sends a response with one more field.
func (w *writer) respond(r *request, bytes int, field func([]byte) []byte) error {
	w.k.handler.metrics.Answered(r.label(), r.at)
	done, bad := w.k.remote.Reserve(w.ctx, bytes)
	if bad != nil {
		return watch.ErrSlow
	}
	defer done()
	return w.send(bytes, func(b []byte) []byte {
		return append(field(strconv.AppendUint(append(b, `{"id":`...), r.ID, 10)), '}')
	})
}

// send adds one frame to the outbox. bytes is about how large the frame will be, 0 for a small one.
func (w *writer) send(bytes int, appendTo func([]byte) []byte) error {
	buf := limit.TakeBuffer(bytes)
	b := appendTo(*buf)
	defer limit.GiveBuffer(buf, b)
	w.k.remote.Charge(len(b))
	return w.out.Frame(0, b)
}
