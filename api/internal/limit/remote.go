package limit

import (
	"context"
	"net/http"
	"net/netip"
	"sync/atomic"
	"time"

	"conclave/api/internal/metrics"
	"conclave/client/wire"
)

// Remote is the address of a connection's client. Each address may be sent so many bytes of answers and snapshots per
// second; above that, further reads are refused. Events do not count: a client does not ask for each, and
// they are encoded once for all.
//
// An answer stays in memory until the client has read it. So a large one takes a place in the node's budget.
type Remote struct {
	limits    *Limits
	Addr      netip.Addr
	Unmetered bool // the rate limit does not apply, but the budget does

	// UnmeteredNow is Unmetered for a socket, whose peer may get another role. It may be nil.
	UnmeteredNow *atomic.Bool
}

func (r Remote) isUnmetered() bool {
	return r.Unmetered || r.UnmeteredNow != nil && r.UnmeteredNow.Load()
}

// RemoteOf returns the client of a request.
func (s *Limits) RemoteOf(r *http.Request) Remote {
	return Remote{limits: s, Addr: s.ClientAddress(r)}
}

// The default of Config.BytesOutPerS, and for how many seconds' worth may be read at once. So a thousand people behind
// one address can load a room of the standard profile at the same time.
const (
	DefaultBytesOut  = 64 << 20
	burstBytesOutFor = 16
)

// RefusalPause is how long a refused read over HTTP waits for its answer.
const RefusalPause = time.Second

// smallAnswer is the size up to which answers do not count.
const smallAnswer = 1 << 10

// MetricsBytes is what an answer of /metrics counts at least, because it takes much more time than others of its size.
const MetricsBytes = 1 << 20

// MayRead refuses a read if the caller has been sent too much.
func (r Remote) MayRead() *wire.Error {
	if r.isUnmetered() {
		return nil
	}
	return r.limits.Meter.Take(0, r.draw(1))
}

// Charge counts bytes that the caller is sent.
func (r Remote) Charge(bytes int) {
	if bytes > smallAnswer && !r.isUnmetered() {
		r.limits.Meter.Correct(r.draw(bytes))
	}
}

func (r Remote) draw(bytes int) Draw {
	return Draw{From: Bucket{Kind: countBytesOut, Who: r.Addr.String()}, Quota: r.limits.readQuota, Work: bytes}
}

// Reserve waits for a place in the budget for an answer of up to so many bytes. Call it before the answer is made: then
// callers that read nothing cost no time either. The caller must call done when the answer has been written.
func (r Remote) Reserve(ctx context.Context, bytes int) (done func(), _ *wire.Error) {
	if bytes <= FreeBytes {
		return func() {}, nil
	}
	bytes = min(bytes, r.limits.Answers.Each) // a larger answer takes all that its caller has
	if bad := r.limits.Answers.Take(ctx, r.Addr, bytes); bad != nil {
		return nil, bad
	}
	return func() { r.limits.Answers.Give(r.Addr, bytes) }, nil
}

// NoteWrite counts a write or a message in the table of the heaviest callers.
func (s *Limits) NoteWrite(from metrics.Source, bytes int) {
	s.metrics.Load.Wrote(s.Meter.clock(), from, bytes)
}
