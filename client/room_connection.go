package client

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"conclave/client/wire"
)

var errSilent = errors.New("connection: the server has stopped responding")

// connect keeps the room connected, on a goroutine of its own: it connects, serves the connection
// until it breaks, waits, and starts again with another server, until the room ends.
func (r *Room) connect() {
	to := route{server: r.c.firstServer()}
	var err error
	for n := 0; r.ctx.Err() == nil; to.server++ {
		r.setStatus(Status{State: Connecting, Err: err})
		var lasted time.Duration
		// The pause grows as long as connections break soon.
		if lasted, err = r.serve(&to, n); lasted > backoffCap {
			n = 0
		}
		wasAttached := r.State() == Attached
		if r.mayRejoinLater(err) {
			r.log.Warn("the servers refuse to let this client join again; it keeps trying", "err", err)
		} else if isFinal(err) && !r.goesOn(err) && !(wasAttached && r.mayRenewToken(err)) {
			r.cancel(err)
		}
		if r.ctx.Err() != nil {
			break
		}
		r.log.Info("connection lost", "server", r.c.bases[to.server%len(r.c.bases)].url, "err", err)
		r.setStatus(Status{State: Backoff, Err: err})
		if to.next == nil {
			r.awaitNextAttempt(&to, n, wasAttached, err)
		}
		n++
	}
	if to.next != nil {
		to.next.ws.Close()
	}
	r.end(context.Cause(r.ctx))
}

// isFinal reports whether the end of a connection also ends the room: the close code or the refusal
// will be the same on the next connection.
func isFinal(err error) bool {
	var closed *CloseError
	if errors.As(err, &closed) {
		return closed.final()
	}
	var token *TokenError
	if errors.As(err, &token) {
		return isStop(err) // otherwise the source may work again later
	}
	var e *wire.Error
	return errors.As(err, &e) && e.Retry == wire.RetryNever
}

// goesOn reports whether the connection has ended with the session, and the room goes on with its
// next one. Then the next hello resumes nothing.
func (r *Room) goesOn(err error) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.next || r.session == "" || !errors.Is(err, ErrSessionEnded) {
		return false
	}
	r.session = ""
	r.loseLocks(err)
	return true
}

// mayRenewToken reports whether a connection has ended because its token was revoked. The next hello asks for another.
func (r *Room) mayRenewToken(err error) bool {
	closed, ok := errors.AsType[*CloseError](err)
	return ok && closed.Code == wire.CloseUnauthenticated && r.c.cfg.Token != nil
}

// These refusals of a hello may be temporary: the node may not have loaded the signing key yet, and other peers may
// leave.
var (
	errUnknownKey   error = &wire.Error{Code: wire.Unauthenticated, Details: map[string]any{"reason": "unknown_key"}}
	errTooManyPeers error = &wire.Error{Code: wire.LimitExceeded, Details: map[string]any{"limit": "peers"}}
)

// mayRejoinLater reports whether to retry a refused hello. Only a peer that has joined before, and that has the option
// NextSession, does so.
func (r *Room) mayRejoinLater(err error) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.next && r.peer != "" && (errors.Is(err, errUnknownKey) || errors.Is(err, errTooManyPeers))
}

// retryAfter returns how long a server asked the client to wait. The backoff is added to it, so that not all clients
// come back at the same moment.
func retryAfter(err error) time.Duration {
	var e *wire.Error
	if !errors.As(err, &e) || e.Code != wire.RateLimited {
		return 0
	}
	return time.Duration(number(e.Details["retry_after_ms"])) * time.Millisecond
}

// serve opens a connection, says hello, and reads frames until the connection ends. It returns how
// long the room was attached, and why the connection ended.
func (r *Room) serve(to *route, failures int) (lasted time.Duration, err error) {
	o := to.next
	if o == nil {
		if o, err = r.race(r.ctx, to.server); err != nil {
			return 0, err
		}
	}
	to.server, to.next = o.server, nil
	c := newConn(r.ctx, o.ws)
	defer c.close()
	limit := helloLimit
	if failures == 0 {
		limit = firstHelloLimit
	}
	w, err := r.sayHello(c, limit)
	if err != nil {
		return 0, err
	}
	begun := time.Now()
	c.watch(&liveness{
		patience: to.patience(o), pingEvery: time.Duration(w.PingMs) * time.Millisecond, waits: r.waits,
		search: func(ctx context.Context) *opened { return r.search(ctx, o.server) },
	})
	defer func() {
		if next := c.unwatch(); next != nil {
			to.moveTo(next)
			if !isFinal(err) {
				err = errSilent
			}
		}
	}()
	r.attach(c, w)
	bases, deltas := deltaBases{}, r.opts.Stream.Deltas
	for {
		f, err := c.read()
		if err == nil && deltas {
			err = bases.expand(f)
		}
		if err != nil {
			r.detach(err)
			return time.Since(begun), err
		}
		if backlog := r.receive(f); backlog {
			// One read from the socket can hold more deltas than a watch can queue as whole values. On a busy machine,
			// even a fast consumer would lose its queue before it has had a turn.
			runtime.Gosched()
		}
	}
}

// attach begins to use a connection: it adopts the answer to hello, and sends all requests that
// have no answer yet, in the order of their ids.
func (r *Room) attach(c *conn, w *wire.Welcome) {
	status := r.adopt(w)
	c.setSilence(2 * time.Duration(w.PingMs) * time.Millisecond)
	r.window.resize(w.Window)
	r.setStatus(status)

	// From here on, new requests are sent at once. Those that wait are sent first, under the same
	// lock, so that all are sent in the order of their ids.
	r.mu.Lock()
	defer r.mu.Unlock()
	r.conn, r.unavailableUpTo = c, 0
	r.resend(w.PeerResumed)
	r.unwatchHelloFilters() // a watch may have been closed while the hello was in flight
	select {
	case <-r.first:
	default:
		close(r.first)
	}
}

// adopt stores what the answer to hello says, and returns it as a Status. If the room is a new peer
// now, the locks of the old one have ended. If it is a peer of another session, the writes that were
// meant for the old one end, too.
func (r *Room) adopt(w *wire.Welcome) Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.away = nil
	r.helloTaken = true
	s := Status{State: Attached, Node: w.Node, Rejoined: r.peer != "" && !w.PeerResumed}
	if r.session == "" {
		r.seen = min(r.seen, w.Rev) // it is greater only if this is another cluster, with other revisions
	}
	if s.NewSession = s.Rejoined && r.session == ""; s.NewSession {
		r.endWrites()
	}
	if seen := r.watchedSession(); seen != "" && (w.Session == nil || *w.Session != seen) {
		r.endWrites()
	}
	if s.Rejoined {
		r.epoch++
		r.loseLocks(wire.Errorf(wire.NotHolder, "the peer that held the lock has left").With("reason", "expired"))
	}
	r.node, r.features = w.Node, w.Features
	r.session, r.peer, r.key, r.grace = "", w.Peer, w.ResumeKey, 0
	if w.Session != nil {
		r.session = *w.Session
	}
	if w.GraceMs != nil {
		r.grace = time.Duration(*w.GraceMs) * time.Millisecond
	}
	r.stream.hasInterval = r.opts.Stream.Interval > 0
	r.stream.attached(r.hello, r.session, w)
	return s
}

// watchedSession returns the session that an observer's watches show, to which its writes belong. It is "" for a peer,
// and for an observer without a watch, which does not learn when a session ends. The caller holds mu.
func (r *Room) watchedSession() string {
	if !r.observe || len(r.stream.watches) == 0 {
		return ""
	}
	return r.stream.session
}

// detach stops using a broken connection. The peer is in its grace now, so its locks go on, except
// those with ReleaseOnDetach.
func (r *Room) detach(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.conn, r.away = nil, err
	r.dropOnce(err)
	r.stream.detached()
	if final := r.stream.unreadable.note(err, r.stream.rev); final != nil {
		r.cancel(final)
	}
	for l, onDetach := range r.locks {
		if onDetach {
			delete(r.locks, l)
			l.end(fmt.Errorf("%w: %w", errDetached, err))
		}
	}
}

// receive handles a frame, and reports whether the queue of a watch is filling up.
func (r *Room) receive(f *wire.Frame) (backlog bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if f.ID != 0 {
		r.answered(f)
		if len(r.stream.watches) == 0 { // only responses can show progress
			r.stream.unreadable = unreadableFrames{}
		}
		return false
	}
	r.noteEndedGrants(f.Events)
	seen := r.watchedSession()
	r.stream.receive(f)
	if seen != "" && seen != r.stream.session {
		r.endedSessions++ // the writes that were sent get their responses
	}
	if f.Rev != nil && !r.stream.isLoading() {
		r.stream.unreadable.reached(r.stream.rev)
	}
	if r.observe {
		r.session = r.stream.session
	}
	return slices.ContainsFunc(r.stream.watches, func(w *Watch) bool { return w.bytes > w.maxBytes()/4 })
}

// end ends everything that depends on the room. It sets err first, so that later requests end at
// once.
func (r *Room) end(cause error) {
	r.mu.Lock()
	r.err = cause
	for id, req := range r.pending {
		delete(r.pending, id)
		req.err = &InterruptedError{Do: req.do, MayHaveApplied: req.sent && !req.read, Err: cause}
		close(req.done)
	}
	r.loseLocks(cause)
	r.stream.end(cause)
	r.mu.Unlock()
	r.c.remove(r)
	r.setStatus(Status{State: Ended, Err: cause})
	select {
	case <-r.first:
		if !errors.Is(cause, ErrClosed) {
			r.log.Warn("the room has ended, and this client will not join it again", "err", cause)
		}
	default: // Join returns the cause
		close(r.first)
	}
}
