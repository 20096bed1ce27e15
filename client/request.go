package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"sync/atomic"

	"conclave/client/wire"
)

// request is a request of a room, from when it is first sent until it is answered. It outlives
// connections: until it is answered it is sent again on each new connection, under the same id.
type request struct {
	do      string
	body    []byte // the encoded object without its id
	read    bool   // it changes nothing
	acquire bool   // it ends with the peer
	once    bool   // it is never sent again
	unlocks bool   // it is a transaction that releases a lock

	placed  atomic.Bool // it has a place in the window, which leaveWindow gives back
	hasTurn bool        // in the room's writePause; only the caller's goroutine uses it

	// The rest is guarded by mu of the Room. What an answer sets may be read after done is closed.
	id        uint64
	session   int    // Room.endedSessions when the call began; it is set before the request is first submitted
	frame     []byte // what is sent: body, perhaps with a session; a repeat must have the same bytes
	sent      bool   // on a connection, at least once
	unsure    bool   // an earlier copy may have been applied
	abandoned bool   // its caller has given up: it is not sent again
	waited    bool   // an acquire that had to wait
	isQueued  bool   // it waits under its present id
	orphaned  bool   // an acquire that has ended with its peer
	epoch     int    // of the peer, when it was answered

	// queued is called when the request gets an id, and accepted when its answer is ok, both with
	// mu held. Either may be nil.
	queued   func(id uint64)
	accepted func()

	done chan struct{} // closed when ok or err is set
	ok   json.RawMessage
	err  error
}

// newRequest makes a request. The object is encoded: it has the verb and its members.
func newRequest(do string, object any) (*request, error) {
	body, err := marshalRequest(object)
	if err != nil {
		return nil, fmt.Errorf("encode %s: %w", do, err)
	}
	return &request{do: do, body: body}, nil
}

// ask sends a request, waits for its answer, and decodes it into out, unless that is nil.
func (r *Room) ask(ctx context.Context, req *request, out any) error {
	r.mu.Lock()
	req.session = r.endedSessions
	r.mu.Unlock()
	if err := r.enterWindow(ctx, req); err != nil {
		return err
	}
	defer r.leaveWindow(req)
	return r.run(ctx, req, out)
}

func (r *Room) enterWindow(ctx context.Context, req *request) error {
	if err := r.window.enter(ctx); err != nil {
		return &InterruptedError{Do: req.do, Err: err}
	}
	req.placed.Store(true)
	return nil
}

func (r *Room) leaveWindow(req *request) {
	if req.placed.Swap(false) {
		r.window.leave()
	}
}

// run is ask for a request that has its place in the window already, or needs none.
func (r *Room) run(ctx context.Context, req *request, out any) error {
	if req.pauses() {
		defer r.pause.end(req)
		if err := r.awaitPause(ctx, req); err != nil {
			return err
		}
	}
	if err := r.submit(req); err != nil {
		return err
	}
	ok, err := r.await(ctx, req)
	if err == nil && out != nil {
		if err = json.Unmarshal(ok, out); err != nil {
			err = fmt.Errorf("response to %s: %w", req.do, err)
		}
	}
	return err
}

// submit gives a request the next id and sends it, now or on the next connection. A request that
// was answered may be submitted again, as another one.
func (r *Room) submit(req *request) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.ready(req); err != nil {
		return err
	}
	if req.placed.Load() && !req.read && req.session != r.endedSessions { // it has waited outside of pending
		return &InterruptedError{Do: req.do, Err: errSessionOver}
	}
	id := r.lastID + 1
	if r.conn == nil {
		id = math.MaxUint32 // resend gives it a higher one
	}
	req.frame = r.withSession(req)
	if err := checkSize(req, id); err != nil {
		return err
	}
	req.sent, req.unsure, req.isQueued = false, false, false
	req.done, req.ok, req.err = make(chan struct{}), nil, nil
	r.number(req)
	if r.conn != nil {
		r.addFloors(req)
		r.conn.sendRequest(req.id, req.frame)
		req.sent = true
	}
	if r.requested != nil {
		close(r.requested)
		r.requested = nil
	}
	return nil
}

// withSession returns the body of a request. To an observer's write it adds the session that the watches show, so that
// the servers apply it in no other, however long it is on its way. The caller holds mu.
func (r *Room) withSession(req *request) []byte {
	session := r.watchedSession()
	isKnown := session != "" && r.stream.isFollowing()
	if !isKnown || req.read || req.once {
		return req.body
	}
	quoted, _ := json.Marshal(session) // a string always has an encoding
	return slices.Concat([]byte(`{"session":`), quoted, []byte(","), req.body[1:])
}

// number makes a request pending under the next id. The caller holds mu.
func (r *Room) number(req *request) {
	r.lastID++
	req.id = r.lastID
	if req.queued != nil {
		req.queued(req.id)
	}
	r.pending[req.id] = req
}

// maxRequest is the size of the largest frame that the servers accept.
const maxRequest = 2 << 20

// checkSize refuses a request that is too large with this id. A server would close the connection with 4104, which
// ends the Room.
func checkSize(req *request, id uint64) error {
	var digits [20]byte
	size := len(req.frame) + len(`"id":,`) + len(strconv.AppendUint(digits[:0], id, 10))
	if size <= maxRequest {
		return nil
	}
	return wire.Errorf(wire.LimitExceeded, "%s: the request has %d bytes, and the limit is 2 MiB", req.do, size).
		With("limit", "body_bytes").With("max", float64(maxRequest)).With("actual", float64(size))
}

// await waits for the answer to a request. If the answer says that nothing was applied and a repeat
// may succeed, it sends the request again, after a pause.
func (r *Room) await(ctx context.Context, req *request) (json.RawMessage, error) {
	for n := 0; ; n++ {
		select {
		case <-req.done:
		case <-ctx.Done():
			if err := r.abandon(req, ctx.Err()); err != nil {
				return nil, err
			}
		}
		e, refused := errors.AsType[*wire.Error](req.err)
		if !refused {
			return req.ok, req.err
		}
		if req.once || e.Retry != wire.RetrySafe && !(req.read && unknown(e)) {
			return nil, req.err
		}
		r.throttled.note(r.log, e)
		if isOverload(e) && !req.read {
			if err := r.awaitRetry(ctx, req, e, pauseFor(e, n)); err != nil {
				return nil, err
			}
		} else if sleep(ctx, pauseFor(e, n)) != nil {
			return nil, &InterruptedError{Do: req.do, Err: ctx.Err(), Last: e}
		}
		if err := r.submit(req); err != nil {
			return nil, err
		}
	}
}

// abandon ends a request whose context has ended, unless its answer has come in the same moment. It
// returns what is known of the outcome. The request is not sent again; but an acquire is, because
// the room must release the lock.
func (r *Room) abandon(req *request, cause error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.pending[req.id] != req {
		return nil
	}
	if !req.sent {
		delete(r.pending, req.id)
	} else if !req.acquire {
		req.abandoned = true
	}
	return &InterruptedError{Do: req.do, MayHaveApplied: req.sent && !req.read, Err: cause, Last: r.away}
}

// answered handles an answer. The caller holds mu.
func (r *Room) answered(f *wire.Frame) {
	req := r.pending[f.ID]
	if req == nil {
		return // its caller has given up
	}
	switch {
	case f.Waiting != nil:
		// While it waits, it does not count for the window of the server.
		req.waited, req.isQueued = true, true
		r.leaveWindow(req)
	case f.Error == nil:
		if !req.once && req.do != "ping" {
			r.unavailableUpTo = 0
		}
		r.finish(req, f.OK, nil)
	case !req.read && !req.once && (unknown(f.Error) || req.unsure && f.Error.Retry == wire.RetrySafe):
		// This is like no answer: this copy of the request, or an earlier one, may have been
		// applied. The same id will tell. Ids must grow on a connection, so it takes a new
		// connection to ask again.
		req.unsure = true
		r.conn.hangUp()
	case f.Error.Details["reason"] == "removed": // the connection is about to end with this error
		r.finish(req, nil, &InterruptedError{Do: req.do, Err: &CloseError{wire.CloseRemoved, f.Error.Message}})
	case !req.read && !req.acquire && req.unsure && shutOut(f.Error):
		e := *f.Error
		e.Retry = wire.RetryUnknown
		r.finish(req, nil, &e)
	case !req.read && !req.acquire && req.unsure && f.Error.Code == wire.BadRequest:
		// Another node may have accepted the first copy.
		r.finish(req, nil, wire.Errorf(wire.UnknownOutcome,
			"the write may be applied; its repeat was refused: %s", f.Error.Message))
	default:
		r.finish(req, nil, refusalError(f.Error))
		if f.Error.Code == wire.Unavailable && !req.once {
			r.noteUnavailable(f.ID)
		}
	}
}

// noteUnavailable changes the server if it is unavailable twice in a row: it may be cut off from the leader. The
// caller holds mu.
func (r *Room) noteUnavailable(id uint64) {
	if r.unavailableUpTo == 0 {
		r.unavailableUpTo = r.lastID
	} else if id > r.unavailableUpTo && !r.needsConnection() {
		r.conn.hangUp()
	}
}

// waits reports whether a request should have had its response.
func (r *Room) waits() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, req := range r.pending {
		if req.sent && !req.waited {
			return true
		}
	}
	return false
}

// unknown reports whether sending the same request again will tell its outcome. After a fault in
// the server (internal) it would not.
func unknown(e *wire.Error) bool {
	return e.Code == wire.UnknownOutcome && e.Retry == wire.RetryUnknown
}

// shutOut reports whether the user may no longer be in the room. The servers check that before they look for an
// earlier copy of a request, and other rights afterwards.
func shutOut(e *wire.Error) bool {
	return e.Code == wire.Forbidden && (e.Details["action"] == "join" || e.Details["reason"] == "barred")
}

// post sends a request whose answer nobody needs, if there is a connection. It concerns only this
// connection, so it is never sent again. The caller holds mu.
func (r *Room) post(do string, object any) {
	req, err := newRequest(do, object)
	if err != nil || r.conn == nil {
		return
	}
	r.lastID++
	r.conn.sendRequest(r.lastID, req.body)
}

// finish ends a request with its answer. The caller holds mu.
func (r *Room) finish(req *request, ok json.RawMessage, err error) {
	delete(r.pending, req.id)
	req.ok, req.err, req.epoch = ok, err, r.epoch
	if err == nil && req.accepted != nil {
		req.accepted()
	}
	close(req.done)
}

var errSessionOver = wire.Errorf(wire.SessionEnded, "the session has ended")

// endWrites ends all requests without an answer that may change something, because the session for which they were made
// is over. The caller holds mu.
func (r *Room) endWrites() {
	r.endedSessions++
	for _, req := range r.pending {
		if !req.read {
			r.finish(req, nil, &InterruptedError{Do: req.do, MayHaveApplied: req.sent && !req.acquire, Err: errSessionOver})
		}
	}
}

// resend sends the requests without an answer on a new connection, in the order of their ids. It
// drops those whose callers have given up. If the peer is a new one, acquires of the old peer have
// ended. The caller holds mu.
func (r *Room) resend(peerResumed bool) {
	// Servers that have forgotten this client refuse ids below that of the hello, because they may have been applied.
	for _, id := range slices.Sorted(maps.Keys(r.pending)) {
		if req := r.pending[id]; !req.sent && !req.read {
			delete(r.pending, id)
			r.number(req)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(r.pending)) {
		req := r.pending[id]
		switch {
		case req.abandoned:
			delete(r.pending, id)
		case req.acquire && req.sent && !peerResumed:
			req.orphaned = true
			r.finish(req, nil, wire.Errorf(wire.NotHolder, "the peer that asked for the lock has left"))
		default:
			if !req.sent {
				req.frame = r.withSession(req)
				r.addFloors(req)
			}
			req.unsure = req.sent
			req.sent = true
			r.conn.sendRequest(req.id, req.frame)
		}
	}
}
