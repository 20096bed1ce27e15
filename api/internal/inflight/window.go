package inflight

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
)

// windowBytes bounds the open requests of a connection and their expected responses. A single request may be larger.
const windowBytes = 4 << 20

// Window bounds the requests that have no response yet, by number and by bytes. Bytes beyond limit.FreeBytes come from
// the node's budget.
//
// Only the connection's reader may call the methods that take a context. They block while the window is full, which
// stops the reading, and report the wait to the context's stopwatch. They return an error if the wait for the budget
// times out. The bytes are still counted then, and the connection must be closed.
type Window struct {
	budget *limit.Budget
	from   netip.Addr
	ahead  int // bytes of a message that is still being read; owned by the reader

	mu       sync.Mutex
	changed  sync.Cond
	stopped  bool
	requests int
	bytes    int // of the requests, and ahead
	taken    int // from the budget
}

// Init must be called first.
func (w *Window) Init(budget *limit.Budget, from netip.Addr) {
	w.budget, w.from, w.changed.L = budget, from, &w.mu
}

// ReserveAhead makes room for a large message before it is read. The next Open takes that room over.
func (w *Window) ReserveAhead(ctx context.Context, bytes int) *wire.Error {
	w.ahead = bytes
	return w.reserve(ctx, bytes)
}

// ExtendAhead makes the room of ReserveAhead, if there is any, at least so large. It returns false if that needs a wait.
func (w *Window) ExtendAhead(bytes int) bool {
	if w.ahead == 0 || bytes <= w.ahead {
		return true
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	more := max(w.needed(w.bytes+bytes-w.ahead)-w.taken, 0)
	if more > 0 && !w.budget.TryTake(w.from, more) {
		return false
	}
	w.bytes, w.taken, w.ahead = w.bytes+bytes-w.ahead, w.taken+more, bytes
	return true
}

// needed returns how much of the budget so many bytes take. A request that is larger than a caller's share takes all of it.
func (w *Window) needed(bytes int) int { return min(max(bytes-limit.FreeBytes, 0), w.budget.Each) }

// Open counts a request.
func (w *Window) Open(ctx context.Context, bytes int) *wire.Error {
	bytes -= w.ahead
	w.ahead = 0
	w.mu.Lock()
	for !w.stopped && w.requests > 0 && (w.requests >= protocol.Window || w.bytes+bytes > windowBytes) {
		w.wait(ctx)
	}
	w.requests++
	w.mu.Unlock()
	return w.reserve(ctx, bytes)
}

// Grow adds the expected size of its response to the newest request.
func (w *Window) Grow(ctx context.Context, bytes int) *wire.Error {
	w.mu.Lock()
	for !w.stopped && w.requests > 1 && w.bytes+bytes > windowBytes {
		w.wait(ctx)
	}
	w.mu.Unlock()
	return w.reserve(ctx, bytes)
}

// AwaitEarlier waits until only the newest request is open.
func (w *Window) AwaitEarlier(ctx context.Context) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for !w.stopped && w.requests > 1 {
		w.wait(ctx)
	}
}

// Reopen counts a finished request again, without bytes, because it gets a second response. It never blocks.
func (w *Window) Reopen() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.requests++
}

// Done removes requests whose responses have been written.
func (w *Window) Done(requests, bytes int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.requests -= requests
	w.bytes -= bytes
	w.returnSpare()
	w.changed.Broadcast()
}

// Stop ends all waiting for other requests, now and later.
func (w *Window) Stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopped = true
	w.changed.Broadcast()
}

// Release returns everything to the budget, when the connection has ended.
func (w *Window) Release() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.bytes = 0
	w.returnSpare()
}

// Size returns the number of open requests, and their bytes.
func (w *Window) Size() (requests, bytes int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.requests, w.bytes
}

// wait waits for a change. Callers hold mu.
func (w *Window) wait(ctx context.Context) {
	defer limit.StopwatchOf(ctx).Waited(time.Now())
	w.changed.Wait()
}

// reserve adds bytes, which may be negative, and waits until the budget covers them.
func (w *Window) reserve(ctx context.Context, bytes int) *wire.Error {
	w.mu.Lock()
	w.bytes += bytes
	w.returnSpare()
	more := w.needed(w.bytes) - w.taken
	w.mu.Unlock()
	if more <= 0 {
		return nil
	}
	if bad := w.budget.Take(ctx, w.from, more); bad != nil {
		return bad
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.taken += more
	w.returnSpare() // requests may have been answered meanwhile
	return nil
}

// returnSpare returns to the budget what the window no longer needs. Callers hold mu.
func (w *Window) returnSpare() {
	if spare := w.taken - w.needed(w.bytes); spare > 0 {
		w.taken -= spare
		w.budget.Give(w.from, spare)
	}
}
