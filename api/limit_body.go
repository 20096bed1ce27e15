package api

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/gin-gonic/gin"
	"golang.org/x/sync/semaphore"

	"conclave/client/wire"
	"conclave/fsm"
)

// maxBodyBytes bounds the body of a request and a message of a socket. No command may be larger.
const maxBodyBytes = fsm.MaxCommandBytes

// bodyTimeout is how long a client may take to send a body.
const bodyTimeout = 30 * time.Second

// freeBytes is how much memory the requests of each connection may take without a place in the node's budget.
const freeBytes = 32 << 10

// budget bounds the memory of requests under way, or of their answers: of the node, and of each caller, which may use a
// quarter. What finds no place waits, in the order of arrival. A place must be given back within a bounded time, and
// without a wait for another place in the same budget.
type budget struct {
	*accounts
	what  resource
	limit string // its name in refusals
	node  *semaphore.Weighted
	each  int           // bytes of a caller
	wait  time.Duration // at most, for a place
}

func newBudget(accounts *accounts, what resource, limit string, bytes int) *budget {
	bytes = max(bytes, 2*maxBodyBytes) // any request must fit
	return &budget{
		limit: limit, node: semaphore.NewWeighted(int64(bytes)), each: max(bytes/4, 2*maxBodyBytes),
		wait:     10 * time.Second,
		accounts: accounts, what: what,
	}
}

// take takes n bytes for a caller, or refuses the request if there is no place within wait.
func (b *budget) take(ctx context.Context, who netip.Addr, n int) *wire.Error {
	share := b.share(who, n)
	hasShare := ctx.Err() == nil && share.TryAcquire(int64(n))
	if hasShare && b.node.TryAcquire(int64(n)) {
		return nil // the usual case needs no timer
	}
	ctx, cancel := context.WithTimeout(ctx, b.wait)
	defer cancel()
	if hasShare || share.Acquire(ctx, int64(n)) == nil {
		if b.node.Acquire(ctx, int64(n)) == nil {
			return nil
		}
		share.Release(int64(n))
	}
	b.share(who, -n)
	return wire.Errorf(wire.RateLimited,
		"%s: this node has no memory left for more of them, or for more from your address", b.limit).
		With("retry_after_ms", retryAfter).With("limit", b.limit).With("max", b.each)
}

// give returns n bytes that take has taken.
func (b *budget) give(who netip.Addr, n int) {
	b.node.Release(int64(n))
	b.share(who, -n).Release(int64(n))
}

// share returns a caller's share after n more bytes are in use or wanted.
func (b *budget) share(who netip.Addr, n int) *semaphore.Weighted {
	b.mu.Lock()
	defer b.mu.Unlock()
	a := b.of(who)
	if a.free[b.what] == nil {
		a.free[b.what] = semaphore.NewWeighted(int64(b.each))
	}
	a.used[b.what] += n
	return a.free[b.what]
}

// spareBodies has the buffers of bodies that broke off. Clients that send one after the other would keep the garbage
// collector busy.
var spareBodies sync.Pool

// readBody reads the body, which is bounded in size and time. If it breaks a bound, the rest is not read. A body of
// more than freeBytes has a place in the budget until the request ends.
func (in *input) readBody() ([]byte, error) {
	w, r := in.c.Writer, in.c.Request
	if r.ContentLength > maxBodyBytes {
		return nil, overLimit("body_bytes", maxBodyBytes, r.ContentLength)
	}
	// An error means that the connection does not support deadlines. Then the body is bounded in size only.
	deadline := http.NewResponseController(w)
	_ = deadline.SetReadDeadline(time.Now().Add(bodyTimeout))
	rest := http.MaxBytesReader(innermostWriter(w), r.Body, maxBodyBytes)
	body, err := io.ReadAll(io.LimitReader(rest, freeBytes))
	if err == nil && len(body) == freeBytes && r.ContentLength != freeBytes {
		size := int(r.ContentLength)
		if size < 0 {
			size = maxBodyBytes // the client has not announced it
		}
		if bad := in.remote.server.requests.take(r.Context(), in.remote.addr, size); bad != nil {
			return nil, bad
		}
		in.held = size
		_ = deadline.SetReadDeadline(time.Now().Add(bodyTimeout))
		whole, _ := spareBodies.Get().(*bytes.Buffer)
		if whole == nil || whole.Cap() > 2*size {
			whole = new(bytes.Buffer)
		}
		whole.Grow(size + bytes.MinRead) // so that reading the end does not make it grow again
		whole.Write(body)
		if _, err = whole.ReadFrom(rest); err != nil {
			whole.Reset()
			spareBodies.Put(whole)
		} else {
			body = whole.Bytes()
		}
	}
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &tooLarge):
		return nil, overLimit("body_bytes", maxBodyBytes, maxBodyBytes+1)
	case err != nil:
		return nil, badRequest("body", "%v", err)
	}
	_ = deadline.SetReadDeadline(time.Time{})
	w.Header().Del("Connection") // see endUnread
	return body, nil
}

// unreadTime is how long the server still reads a body that its route has not read. A client that sends it can then
// read the answer, which closing at once could discard.
const unreadTime = time.Second

// sharesWanted returns how much of the budget an address has or waits for, as a multiple of its share.
func (b *budget) sharesWanted(addr netip.Addr) float64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return float64(b.of(addr).used[b.what]) / float64(b.each)
}

// endUnread ends the connection after a request whose body was not read. net/http would wait for the body, without a
// limit: before it answers, unless the connection is to close, and after that.
func (s *Server) endUnread(c *gin.Context) {
	if c.Request.ContentLength == 0 {
		return
	}
	const header, end = "Connection", "close"
	c.Header(header, end)
	c.Next()
	if c.Writer.Header().Get(header) == end {
		_ = http.NewResponseController(c.Writer).SetReadDeadline(time.Now().Add(unreadTime))
	}
}

// largeText is the size from which on texts are parsed in turns.
const largeText = 8 << 10

// parseTurn waits until a text of so many bytes may be parsed. Call done soon after. Only half of the processors parse
// large texts at the same time. Otherwise all goroutines of the node, also those that write the log, would wait for a
// processor behind hundreds of others. A separate process for parsing would have to copy each view, and a rate for each
// address would hit a school class.
func (s *Server) parseTurn(bytes int) (done func()) {
	if bytes < largeText {
		return func() {}
	}
	s.parsing <- struct{}{}
	return func() { <-s.parsing }
}

// endTurn ends the turn of the body, if it has one.
func (in *input) endTurn() {
	if in.parsed != nil {
		in.parsed()
		in.parsed = nil
	}
}

// release gives back the body's place in the budget.
func (in *input) release() {
	in.endTurn()
	if in.held > 0 {
		in.remote.server.requests.give(in.remote.addr, in.held)
		in.held = 0
	}
}

// innermostWriter is net/http's own writer. MaxBytesReader needs it to close the connection.
func innermostWriter(w http.ResponseWriter) http.ResponseWriter {
	for {
		wrapped, ok := w.(interface{ Unwrap() http.ResponseWriter })
		if !ok {
			return w
		}
		w = wrapped.Unwrap()
	}
}
