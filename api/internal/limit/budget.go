package limit

import (
	"context"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
)

// BodyTimeout is how long a client may take to send a body.
const BodyTimeout = 30 * time.Second

// FreeBytes is how much memory the requests of each connection may take without a place in the node's budget.
const FreeBytes = 32 << 10

// Budget bounds the memory of requests under way, or of their answers: of the node, and of each caller, which may use a
// quarter. What finds no place waits, in the order of arrival. A place must be given back within a bounded time, and
// without a wait for another place in the same budget.
//
// The last quarter is for callers that want at most lightBytes in all. Otherwise four addresses that read nothing would
// keep everybody waiting.
type Budget struct {
	*accounts
	what   resource
	limit  string // its name in refusals
	node   *semaphore.Weighted
	common *semaphore.Weighted // the part of node that heavy callers may use
	Each   int                 // bytes of a caller
	Wait   time.Duration       // at most, for a place
}

// lightBytes is enough for one page whose last value is of the largest size in the profile large.
const lightBytes = 3 * protocol.MaxPageBytes / 2

func newBudget(accounts *accounts, what resource, limit string, bytes int) *Budget {
	bytes = max(bytes, 2*protocol.MaxBodyBytes) // any request must fit
	return &Budget{
		limit: limit, node: semaphore.NewWeighted(int64(bytes)), Each: max(bytes/4, 2*protocol.MaxBodyBytes),
		common:   semaphore.NewWeighted(int64(max(bytes-bytes/4, 2*protocol.MaxBodyBytes))),
		Wait:     10 * time.Second,
		accounts: accounts, what: what,
	}
}

// Take takes n bytes for a caller, or refuses the request if there is no place within wait.
func (b *Budget) Take(ctx context.Context, who netip.Addr, n int) *wire.Error {
	if ctx.Err() == nil && b.TryTake(who, n) {
		return nil // the usual case needs no timer
	}
	defer StopwatchOf(ctx).Waited(time.Now())
	ctx, cancel := context.WithTimeout(ctx, b.Wait)
	defer cancel()
	if b.take(who, n, func(s *semaphore.Weighted, n int64) bool { return s.Acquire(ctx, n) == nil }) {
		return nil
	}
	return b.Refusal()
}

// Refusal is the error of a request that finds no place.
func (b *Budget) Refusal() *wire.Error {
	return wire.Errorf(wire.RateLimited,
		"%s: this node has no memory left for more of them, or for more from your address", b.limit).
		With("retry_after_ms", protocol.RetryAfter).With("limit", b.limit).With("max", b.Each)
}

// TryTake takes n bytes for a caller if that needs no wait.
func (b *Budget) TryTake(who netip.Addr, n int) bool {
	return b.take(who, n, (*semaphore.Weighted).TryAcquire)
}

// take acquires n bytes of each part of the budget that a caller needs, or of none.
func (b *Budget) take(who netip.Addr, n int, acquire func(*semaphore.Weighted, int64) bool) bool {
	b.mu.Lock()
	a := b.of(who)
	if a.free[b.what] == nil {
		a.free[b.what] = semaphore.NewWeighted(int64(b.Each))
	}
	a.used[b.what] += n
	parts, common := []*semaphore.Weighted{a.free[b.what], b.node}, 0
	if a.used[b.what] > lightBytes {
		parts, common = []*semaphore.Weighted{a.free[b.what], b.common, b.node}, n
	}
	b.mu.Unlock()

	taken := 0
	for taken < len(parts) && acquire(parts[taken], int64(n)) {
		taken++
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	if taken == len(parts) {
		a.common[b.what] += common
		return true
	}
	for _, part := range parts[:taken] {
		part.Release(int64(n))
	}
	a.used[b.what] -= n
	return false
}

// Give returns n bytes that Take or TryTake has taken.
func (b *Budget) Give(who netip.Addr, n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	a := b.of(who)
	common := min(n, a.common[b.what])
	a.used[b.what] -= n
	a.common[b.what] -= common
	b.node.Release(int64(n))
	b.common.Release(int64(common))
	a.free[b.what].Release(int64(n))
}

// SpareBodies has the buffers of bodies that broke off. Clients that send one after the other would keep the garbage
// collector busy.
var SpareBodies sync.Pool

// UnreadTime is how long the server still reads a body that its route has not read. A client that sends it can then
// read the answer, which closing at once could discard.
const UnreadTime = time.Second

// SharesWanted returns how much of the budget an address has or waits for, as a multiple of its share.
func (b *Budget) SharesWanted(addr netip.Addr) float64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return float64(b.of(addr).used[b.what]) / float64(b.Each)
}

// LargeText is the size from which on texts are parsed in turns.
const LargeText = 8 << 10

// ParseTurn waits until a text of so many bytes may be parsed. Call done soon after. Only half of the processors parse
// large texts at the same time. Otherwise all goroutines of the node, also those that write the log, would wait for a
// processor behind hundreds of others. A separate process for parsing would have to copy each view, and a rate for each
// address would hit a school class.
func (s *Limits) ParseTurn(bytes int, w *Stopwatch) (done func()) {
	if bytes < LargeText {
		return func() {}
	}
	defer w.Waited(time.Now())
	s.Parsing <- struct{}{}
	return func() { <-s.Parsing }
}

// InnermostWriter is net/http's own writer. MaxBytesReader needs it to close the connection.
func InnermostWriter(w http.ResponseWriter) http.ResponseWriter {
	for {
		wrapped, ok := w.(interface{ Unwrap() http.ResponseWriter })
		if !ok {
			return w
		}
		w = wrapped.Unwrap()
	}
}
