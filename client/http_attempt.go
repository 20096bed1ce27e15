package client

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// responseLimit is how long a client with a single address waits for a response to begin. Its probes could reach
	// any node behind that address, so only this shows a silent one. A node gives up on a request after 4 s.
	responseLimit = 6 * time.Second
	// smallRequest is the size up to which the time for sending does not matter.
	smallRequest = 16 << 10
)

// attemptLimit bounds one attempt. A read leaves time to ask each of the other servers, because the first one may hang.
// A write waits longer: its outcome would be unknown.
func (h *HTTP) attemptLimit(c *call) time.Duration {
	if c.large {
		return max(h.patience, 0) + wholeListLimit
	}
	if c.method != http.MethodGet || h.patience < 0 {
		return attemptLimit
	}
	return min(attemptLimit, max(h.patience/time.Duration(len(h.bases)), time.Second))
}

// attempt sends one HTTP request, and records in c whether it may have been applied. If there is no answer, the error is
// an *Error with the class that fits: ErrUnavailable if there was no connection, ErrUnknownOutcome if it broke.
func (h *HTTP) attempt(ctx context.Context, c *call, base serverURL, token string, out any) (err error) {
	sent := time.Now()
	limited, cancel := context.WithTimeout(ctx, h.attemptLimit(c)+c.wait)
	defer cancel()
	// If a kept connection breaks, net/http itself repeats a request that has an Idempotency-Key.
	// The answer to the repeat does not say what became of the first one.
	var unanswered atomic.Int32
	oldest := cmp.Or(c.firstSent, sent)
	alone := func() (*http.Response, error) {
		return h.send(httptrace.WithClientTrace(limited, &httptrace.ClientTrace{
			GotConn: func(got httptrace.GotConnInfo) {
				unanswered.Add(1)
				if c.mayBeForgotten(oldest) { // the machine has slept
					cancel()
					got.Conn.Close()
				}
			},
		}), c, base, token)
	}
	defer func() {
		if err != nil && (unanswered.Load() > 0 || MayHaveApplied(err)) {
			c.doubt(sent)
		}
	}()

	responded := func() bool { return true }
	if len(h.bases) == 1 && h.patience >= 0 && c.mayMoveEarly() && len(c.body) <= smallRequest && !c.slow {
		responded = time.AfterFunc(responseLimit+c.wait, cancel).Stop
	}
	part, resp, err := h.sendBatched(limited, c, batchKey{base, token, c.kind}, alone, &unanswered)
	inTime := responded()
	if part != nil {
		c.firstSent = oldest
		return c.takeResponse(head{part.Status, part.Headers.Rev, part.Headers.Session, ""}, part.Body, out)
	}
	for r := resp; r != nil; r = r.Request.Response { // the response, and the redirects before it
		unanswered.Add(-1)
		c.firstSent = oldest
	}
	if err != nil {
		if !inTime {
			c.slow = true
			err = fmt.Errorf("no response within %v", responseLimit+c.wait)
		}
		if unanswered.Load() <= 0 {
			err = h.blameLookup(base, sent, err)
		}
		return notAnswered(ctx, c, base, err, unanswered.Load() > 0)
	}
	defer resp.Body.Close()
	if resp.StatusCode >= 300 {
		return c.takeResponse(headOf(resp), refusalBody(resp), out)
	}
	body := scratchBuffers.Get().(*bytes.Buffer)
	defer scratchBuffers.Put(body)
	body.Reset()
	source := io.LimitReader(resp.Body, maxAnswer)
	if c.large { // only the time bounds it
		source = resp.Body
	}
	if _, err := body.ReadFrom(source); err != nil {
		c.doubt(sent)
		return notAnswered(ctx, c, base, err, true)
	}
	return c.takeResponse(headOf(resp), body.Bytes(), out)
}

// head is what a call needs of a response besides its body. A part of a batch has nothing more.
type head struct {
	status                 int
	rev, session, location string
}

func headOf(resp *http.Response) head {
	h := resp.Header
	return head{resp.StatusCode, h.Get("Conclave-Rev"), h.Get("Conclave-Session"), h.Get("Location")}
}

// takeResponse records a response in c, and returns its refusal, or decodes it into out.
func (c *call) takeResponse(h head, body []byte, out any) error {
	c.session, c.status = h.session, h.status
	c.rev, _ = strconv.ParseUint(h.rev, 10, 64) // 0 if it is missing
	if h.status >= 300 {
		c.refusal = refusalIn(h, body)
		return c.refusal
	}
	return c.decodeSuccess(h, body, out)
}

// scratchBuffers hold responses until they are decoded, and parts until they are in their batch.
var scratchBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// send sends a call to a server, and returns its answer without the body.
func (h *HTTP) send(ctx context.Context, c *call, base serverURL, token string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, c.method, base.url+c.target(), bytes.NewReader(c.body))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", c.name(), err)
	}
	if c.wait > 0 && h.patience >= 0 {
		req.GetBody = nil // otherwise net/http may repeat the request itself, with the whole wait
	}
	req.Header = c.header.Clone()
	nameGuards(req.Header)
	req.Header.Set("User-Agent", h.cfg.agent())
	base.logIn(req.Header)
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	h.dialer.Refresh()
	resp, err := h.client.Do(req)
	if err == nil {
		h.health[base.url].heard()
	}
	return resp, err
}

// keepMethod follows only the redirects that keep the method. After a 301, net/http would repeat a write as a GET, whose
// response looks like a success.
func keepMethod(next *http.Request, before []*http.Request) error {
	if next.Method != before[0].Method || len(before) >= 10 {
		return http.ErrUseLastResponse
	}
	return nil
}
