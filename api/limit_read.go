package api

import (
	"context"
	"net/http"
	"net/netip"
	"time"

	"conclave/client/wire"
)

// remote is the address of a connection's client. Each address may be sent so many bytes of answers and snapshots per
// second; above that, further reads are refused. Events do not count: a client does not ask for each, and
// they are encoded once for all.
//
// An answer stays in memory until the client has read it. So a large one takes a place in the node's budget.
type remote struct {
	server *Server
	addr   netip.Addr
}

// remoteOf returns the client of a request.
func (s *Server) remoteOf(r *http.Request) remote { return remote{s, s.clientAddress(r)} }

// The default of Config.BytesOutPerS, and for how many seconds' worth may be read at once. So a thousand people behind
// one address can load a room of the standard profile at the same time.
const (
	defaultBytesOut  = 64 << 20
	burstBytesOutFor = 16
)

// refusalPause is how long a refused read over HTTP waits for its answer.
const refusalPause = time.Second

// smallAnswer is the size up to which answers do not count.
const smallAnswer = 1 << 10

// metricsBytes is what an answer of /metrics counts at least, because it takes much more time than others of its size.
const metricsBytes = 1 << 20

// mayRead refuses a read if the caller has been sent too much.
func (r remote) mayRead() *wire.Error { return r.server.meter.take(0, r.draw(1)) }

// charge counts bytes that the caller is sent.
func (r remote) charge(bytes int) {
	if bytes > smallAnswer {
		r.server.meter.correct(r.draw(bytes))
	}
}

func (r remote) draw(bytes int) draw {
	return draw{bucket{kind: countBytesOut, who: r.addr.String()}, r.server.readQuota, bytes}
}

// reserve waits for a place in the budget for an answer of up to so many bytes. Call it before the answer is made: then
// callers that read nothing cost no time either. The caller must call done when the answer has been written.
func (r remote) reserve(ctx context.Context, bytes int) (done func(), _ *wire.Error) {
	if bytes <= freeBytes {
		return func() {}, nil
	}
	bytes = min(bytes, r.server.answers.each) // a larger answer takes all that its caller has
	if bad := r.server.answers.take(ctx, r.addr, bytes); bad != nil {
		return nil, bad
	}
	return func() { r.server.answers.give(r.addr, bytes) }, nil
}
