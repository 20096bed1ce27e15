package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"
)

var errSilentServer = errors.New("the server is silent, and the next one responds")

// mayMoveEarly reports whether it does no harm if a silent server wakes up, and runs a call after its retry. Without an
// idempotency key, a late copy could undo a later change. That of a wait for a lock would take over the retry's place.
func (c *call) mayMoveEarly() bool {
	return c.wait == 0 && (c.method == http.MethodGet || c.header.Get("Idempotency-Key") != "")
}

// leaveIfSilent calls leave if a server has fallen silent, unless stop is called before. A slow request or a slow
// link is not enough: the server must also ignore a liveness probe that the next server, asked later, responds to.
func (h *HTTP) leaveIfSilent(ctx context.Context, server uint32, leave func()) (stop func()) {
	if len(h.bases) < 2 {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	timer := time.AfterFunc(minPatience, func() {
		defer cancel()
		// Responses to other requests show that the server lives, so a busy one gets no probes.
		for h.silence(server) < minPatience {
			if sleep(ctx, minPatience-h.silence(server)) != nil {
				return
			}
		}
		second := time.AfterFunc(minPatience, func() {
			if h.probe(ctx, server+1) && ctx.Err() == nil && h.silence(server) >= minPatience {
				leave()
			}
		})
		defer second.Stop()
		h.probe(ctx, server)
	})
	return func() {
		timer.Stop()
		cancel()
	}
}

// probe reports whether a server's process responds.
func (h *HTTP) probe(ctx context.Context, server uint32) bool {
	resp, err := h.send(ctx, newCall(http.MethodGet, "/livez", nil), h.base(server), "")
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	_, _ = io.CopyN(io.Discard, resp.Body, 4096) // so that the connection is used again
	return resp.StatusCode == http.StatusOK
}

// silence returns the time since a server's last response.
func (h *HTTP) silence(server uint32) time.Duration {
	value, _ := h.heard.Load(h.base(server).url)
	at, _ := value.(time.Time)
	return time.Since(at)
}
