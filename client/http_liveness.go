package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"conclave/client/wire"
)

// A slow request or a slow link is no reason to leave a server. It counts as silent only if it ignores a liveness probe
// that another server, asked minPatience later, responds to. All requests of a client share these probes.

var errSilentServer = errors.New("the server is silent, and another one responds")

// silentError ends an attempt whose server has fallen silent.
type silentError struct{ error }

func (e silentError) Unwrap() error { return e.error }

// serverHealth is what an HTTP knows of one of its servers.
type serverHealth struct {
	mu      sync.Mutex
	heardAt time.Time // of the last response
	check   *check    // nil unless one is running
}

// check is one round of probes.
type check struct {
	done   chan struct{}
	silent bool // set before done is closed
}

func (s *serverHealth) heard() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.heardAt = time.Now()
}

func (s *serverHealth) silence() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.heardAt)
}

// mayMoveEarly reports whether it does no harm if a silent server wakes up, and runs a call after its retry. Without an
// idempotency key, a late copy could undo a later change. A wait for a lock needs a new key: see lockWait.run.
func (c *call) mayMoveEarly() bool {
	if c.wait > 0 {
		return c.ownKey
	}
	return c.method == http.MethodGet || c.header.Get("Idempotency-Key") != "" || c.path == sealsPath
}

// attemptUnlessSilent is like attempt, but returns a silentError as soon as the server counts as silent.
func (h *HTTP) attemptUnlessSilent(ctx context.Context, c *call, server uint32, token string, out any) error {
	if !c.mayMoveEarly() || h.patience < 0 || len(h.bases) < 2 {
		return h.attempt(ctx, c, h.base(server), token, out)
	}
	own, leave := context.WithCancel(ctx)
	defer leave()
	defer h.watchForSilence(own, server, leave).Stop()
	err := h.attempt(own, c, h.base(server), token, out)
	if errors.Is(err, context.Canceled) && ctx.Err() == nil {
		code := wire.Unavailable
		if c.unsure {
			code = wire.UnknownOutcome
		}
		return silentError{wire.Errorf(code, "%s at %s: %v", c.name(), h.base(server), errSilentServer)}
	}
	return err
}

// leaveIfSilent calls leave when a server has fallen silent, unless stop is called before.
func (h *HTTP) leaveIfSilent(ctx context.Context, server uint32, leave func()) (stop func()) {
	if len(h.bases) < 2 {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	timer := h.watchForSilence(ctx, server, leave)
	return func() {
		timer.Stop()
		cancel()
	}
}

// watchForSilence calls leave when a server has fallen silent. To stop that, stop the timer and end ctx.
func (h *HTTP) watchForSilence(ctx context.Context, server uint32, leave func()) *time.Timer {
	return time.AfterFunc(minPatience, func() {
		if h.fallsSilent(ctx, server) {
			leave()
		}
	})
}

// fallsSilent waits until a server is silent, or ctx ends. Responses to other requests make probes needless, and a long
// wait causes fewer and fewer.
func (h *HTTP) fallsSilent(ctx context.Context, server uint32) bool {
	for patience := minPatience; ; {
		pause := patience - h.health[h.base(server).url].silence()
		if pause <= 0 {
			c := h.joinCheck(server)
			select {
			case <-ctx.Done():
				return false
			case <-c.done:
			}
			if c.silent {
				return ctx.Err() == nil
			}
			patience = min(patience*3/2, pingLimit)
			pause = patience
		}
		if sleep(ctx, pause) != nil {
			return false
		}
	}
}

// joinCheck returns the running check of a server, or starts one.
func (h *HTTP) joinCheck(server uint32) *check {
	s := h.health[h.base(server).url]
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.check == nil {
		c := &check{done: make(chan struct{})}
		s.check = c
		go func() {
			other := h.firstToRespond(server)
			if c.silent = other != server && s.silence() >= minPatience; c.silent {
				h.current.CompareAndSwap(server, other)
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			s.check = nil
			close(c.done)
		}()
	}
	return s.check
}

// firstToRespond probes a server, and the others minPatience later. It returns that server if none responds.
func (h *HTTP) firstToRespond(server uint32) uint32 {
	ctx, cancel := context.WithTimeout(h.ctx, pingLimit)
	defer cancel()
	first := make(chan uint32, len(h.bases))
	for i := range uint32(len(h.bases)) {
		go func() {
			if i > 0 && sleep(ctx, minPatience) != nil {
				return
			}
			resp, err := h.send(ctx, newCall(http.MethodGet, "/livez", nil), h.base(server+i), "")
			if err != nil {
				return
			}
			defer resp.Body.Close()
			_, _ = io.CopyN(io.Discard, resp.Body, 4096) // so that the connection is used again
			if i == 0 || resp.StatusCode == http.StatusOK {
				first <- server + i
			}
		}()
	}
	select {
	case other := <-first:
		return other
	case <-ctx.Done():
		return server
	}
}
