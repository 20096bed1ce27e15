package client

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"conclave/client/wire"
)

// sayHello says hello until the servers take the caller's token. A peer that comes back needs none, so
// that the TokenSource is not asked by all clients of a node that has failed.
func (r *Room) sayHello(c *conn, limit time.Duration) (w *wire.Welcome, err error) {
	r.mu.Lock()
	returns := r.peer != "" && r.session != ""
	r.mu.Unlock()
	if returns {
		if w, err = r.tryHello(c, "", limit); r.c.cfg.Token == nil || !errors.Is(err, ErrUnauthenticated) {
			return w, err
		}
	}
	err = r.c.cfg.withToken(r.ctx, func(token string) error {
		w, err = r.tryHello(c, token, limit)
		return err
	})
	return w, err
}

// tryHello sends a hello and waits for its answer. After a refusal with ErrUnauthenticated, the
// connection is still open for another one.
func (r *Room) tryHello(c *conn, token string, limit time.Duration) (*wire.Welcome, error) {
	h := r.newHello(token)
	data, err := marshalRequest(h)
	if err != nil {
		return nil, fmt.Errorf("encode hello: %w", err)
	}
	c.setSilence(limit)
	c.send(data)
	for {
		f, err := c.read()
		if err != nil {
			return nil, err
		}
		if f.ID != h.ID {
			continue // no other request is open yet
		}
		if f.Error != nil {
			return nil, r.helloRefused(f.Error)
		}
		w := new(wire.Welcome)
		if err := json.Unmarshal(f.OK, w); err != nil {
			return nil, fmt.Errorf("response to hello: %w", err)
		}
		// The room uses both as bounds: for silence, and for requests in flight.
		if w.PingMs <= 0 || w.Window <= 0 {
			return nil, fmt.Errorf("response to hello: ping_ms %d, window %d", w.PingMs, w.Window)
		}
		return w, nil
	}
}

// newHello makes the hello of a connection. It keeps its id until one is answered, so that a hello
// whose answer was lost gets the same peer.
func (r *Room) newHello(token string) *wire.Hello {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.hello == 0 || r.helloTaken {
		r.lastID++
		r.hello, r.helloTaken = r.lastID, false
	}
	h := &wire.Hello{
		ID: r.hello, Do: "hello", V: wire.Version, Agent: r.c.cfg.agent(), Client: r.client, Token: token, Floors: true,
		Name: r.opts.Name, Ref: r.opts.Ref, Data: r.data, Observe: r.observe, Profile: r.opts.Profile,
		Watch: r.stream.filters(), Lasting: r.opts.Lasting, HeartbeatTimeoutMs: r.opts.HeartbeatTimeout.Milliseconds(),
	}
	if h.Kept = asksForKept(h.Watch); len(r.opts.Keep) > 0 {
		h.Keep, _ = json.Marshal(r.opts.Keep) // a map of numbers always has an encoding
	}
	h.KeptLast = keptLast(h.Watch)
	o := r.opts.Stream
	h.Deltas, h.IntervalMs, h.PeerCount, h.OwnLocks = o.Deltas, o.Interval.Milliseconds(), o.PeerCount, o.OwnLocks
	if r.session != "" {
		h.Resume = &wire.Resume{Session: r.session, Peer: r.peer, Key: r.key, Rev: new(r.stream.rev)}
		if r.stream.unreadable.needsSnapshot {
			h.Resume.Rev = nil
		}
	}
	return h
}

// helloRefused handles a refusal of hello.
func (r *Room) helloRefused(e *wire.Error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	// If the refusal is not final, the next hello is the same request: an earlier copy of this one
	// may still be on its way to the log.
	r.helloTaken = e.Retry == wire.RetryNever
	return fmt.Errorf("hello: %w", e)
}
