package web

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
)

// readBody reads the body, which is bounded in size and time. If it breaks a bound, the rest is not read. A body of
// more than FreeBytes has a place in the budget until the request ends.
func (in *Input) readBody() ([]byte, error) {
	w, r := in.c.Writer, in.c.Request
	if r.Body == http.NoBody {
		return []byte{}, nil
	}
	if p := partOf(r); p != nil {
		return p.Body, nil
	}
	defer limit.StopwatchOf(r.Context()).Waited(time.Now())
	most := int64(protocol.MaxBodyBytes)
	if in.small {
		most = limit.FreeBytes
	}
	if r.ContentLength > most {
		return nil, protocol.OverLimit("body_bytes", most, r.ContentLength)
	}
	// An error means that the connection does not support deadlines. Then the body is bounded in size only.
	deadline := http.NewResponseController(w)
	_ = deadline.SetReadDeadline(time.Now().Add(limit.BodyTimeout))
	rest := http.MaxBytesReader(limit.InnermostWriter(w), r.Body, most)
	body, err := io.ReadAll(io.LimitReader(rest, limit.FreeBytes+1))
	if err == nil && len(body) > limit.FreeBytes {
		size := int(r.ContentLength)
		if size < 0 {
			size = protocol.MaxBodyBytes // the client has not announced it
		}
		if bad := in.placeBody(size, rest); bad != nil {
			return nil, bad
		}
		in.Held = size
		_ = deadline.SetReadDeadline(time.Now().Add(limit.BodyTimeout))
		whole, _ := limit.SpareBodies.Get().(*bytes.Buffer)
		if whole == nil || whole.Cap() > 2*size {
			whole = new(bytes.Buffer)
		}
		whole.Grow(size + bytes.MinRead) // so that reading the end does not make it grow again
		whole.Write(body)
		if _, err = whole.ReadFrom(rest); err != nil {
			whole.Reset()
			limit.SpareBodies.Put(whole)
		} else {
			body = whole.Bytes()
		}
	}
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &tooLarge):
		return nil, protocol.OverLimit("body_bytes", most, most+1)
	case err != nil:
		return nil, protocol.BadRequest("body", "%v", err)
	}
	_ = deadline.SetReadDeadline(time.Time{})
	w.Header().Del("Connection") // see EndUnread
	return body, nil
}

// placeBody takes a place for a body of which rest is still unread.
func (in *Input) placeBody(size int, rest io.Reader) *wire.Error {
	if !in.isBatch() {
		return in.limits.Requests.Take(in.Request().Context(), in.Remote.Addr, size)
	}
	if in.limits.Requests.TryTake(in.Remote.Addr, size) {
		return nil
	}
	// A client that is still sending could miss the refusal, and would not know that no part has run.
	_, _ = io.Copy(io.Discard, rest)
	return errBatchMemory
}

// holdDecoded extends the request's place in the budget to the memory of its decoded body. A request that has a place
// must not wait for a larger one, or many of them would wait for each other.
func (in *Input) holdDecoded(bytes int) *wire.Error {
	requests := in.limits.Requests
	more := min(bytes, requests.Each) - in.Held
	switch {
	case bytes <= limit.FreeBytes || more <= 0 || in.InBatch(): // a batch holds the memory of its parts
		return nil
	case requests.TryTake(in.Remote.Addr, more):
	case in.isBatch():
		return errBatchMemory
	case in.Held > 0:
		return requests.Refusal()
	default:
		in.endTurn()
		if bad := requests.Take(in.Request().Context(), in.Remote.Addr, more); bad != nil {
			return bad
		}
	}
	in.Held += more
	return nil
}

// EndUnread ends the connection after a request whose body was not read. net/http would wait for the body, without a
// limit: before it answers, unless the connection is to close, and after that.
func (s *Front) EndUnread(c *gin.Context) {
	if c.Request.ContentLength == 0 || partOf(c.Request) != nil {
		return
	}
	const header, end = "Connection", "close"
	c.Header(header, end)
	c.Next()
	if c.Writer.Header().Get(header) == end {
		_ = http.NewResponseController(c.Writer).SetReadDeadline(time.Now().Add(limit.UnreadTime))
	}
}

// endTurn ends the turn of the body, if it has one.
func (in *Input) endTurn() {
	if in.parsed != nil {
		in.parsed()
		in.parsed = nil
	}
}

// release gives back the request's places in the budgets.
func (in *Input) release() {
	in.endTurn()
	in.leavePlace()
	if in.Held > 0 {
		in.limits.Requests.Give(in.Remote.Addr, in.Held)
		in.Held = 0
	}
}
