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
	limited = httptrace.WithClientTrace(limited, &httptrace.ClientTrace{
		GotConn: func(got httptrace.GotConnInfo) {
			unanswered.Add(1)
			if c.mayBeForgotten(oldest) { // the machine has slept
				cancel()
				got.Conn.Close()
			}
		},
	})
	defer func() {
		if err != nil && (unanswered.Load() > 0 || MayHaveApplied(err)) {
			c.doubt(sent)
		}
	}()

	responded := func() bool { return true }
	if len(h.bases) == 1 && h.patience >= 0 && c.mayMoveEarly() && len(c.body) <= smallRequest && !c.slow {
		responded = time.AfterFunc(responseLimit+c.wait, cancel).Stop
	}
	resp, err := h.sendBatched(limited, c, base, token, func() { unanswered.Add(1) })
	inTime := responded()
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
	c.session, c.status = resp.Header.Get("Conclave-Session"), resp.StatusCode
	c.rev, _ = strconv.ParseUint(resp.Header.Get("Conclave-Rev"), 10, 64) // 0 if it is missing
	if resp.StatusCode >= 300 {
		c.refusal = answerError(resp)
		return c.refusal
	}
	body := responseBuffers.Get().(*bytes.Buffer)
	defer responseBuffers.Put(body)
	body.Reset()
	source := io.LimitReader(resp.Body, maxAnswer)
	if c.large { // only the time bounds it
		source = resp.Body
	}
	if _, err := body.ReadFrom(source); err != nil {
		c.doubt(sent)
		return notAnswered(ctx, c, base, err, true)
	}
	return c.decodeSuccess(resp, body.Bytes(), out)
}

// responseBuffers hold the bodies of responses until they are decoded.
var responseBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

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
