package client

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"conclave/client/wire"
)

// HTTP works on rooms without joining them: it is for tools, back ends and jobs. Its methods do
// what those of Room do, take the same options, and have the room's name as their first argument.
// Use Client.Join for a program that takes part in a room.
//
// A call asks the server that answered last. If that one cannot serve it, the call goes on to the
// next server, for as long as Config.Patience says. It repeats a request only where that is
// harmless. So a change that may have been applied is sent again with the same idempotency key, and
// the servers apply it once; a change of the cluster's members is not sent again.
//
// All methods may be called from any goroutine.
type HTTP struct {
	cfg      Config
	log      *slog.Logger
	bases    []serverURL
	patience time.Duration
	client   *http.Client
	current  atomic.Uint32 // index of the server that is asked first

	health map[string]*serverHealth // by URL

	shortTimes shortTimes
	sequences  sequences

	ctx    context.Context // ends with Close, and with it the locks
	cancel context.CancelCauseFunc
	work   sync.WaitGroup // the goroutines that keep locks
}

// attemptLimit bounds one attempt. Servers answer sooner if they can answer at all.
const attemptLimit = 10 * time.Second

// maxAnswer bounds the body of an answer.
const maxAnswer = 64 << 20

// NewHTTP makes an HTTP client. It does not connect to a server yet. It returns an error if
// Config.Servers is empty or has something that is not the URL of a server.
func NewHTTP(cfg Config) (*HTTP, error) {
	cfg = cfg.flat()
	bases, err := cfg.servers()
	if err == nil && cfg.Patience > 0 {
		err = tooShort("Patience", cfg.Patience)
	}
	if err != nil {
		return nil, err
	}
	dial := cfg.DialContext
	if dial == nil {
		dial = (&net.Dialer{Timeout: 3 * time.Second, KeepAlive: 10 * time.Second}).DialContext
	}
	h := &HTTP{cfg: cfg, log: cfg.logger(), bases: bases, patience: cfg.Patience}
	h.health = map[string]*serverHealth{}
	for _, base := range bases {
		h.health[base.url] = new(serverHealth)
	}
	h.ctx, h.cancel = context.WithCancelCause(context.Background())
	if h.patience == 0 {
		h.patience = 15 * time.Second
	}
	transport := &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         dial,
		TLSClientConfig:     cfg.TLS,
		TLSHandshakeTimeout: 5 * time.Second,
		MaxIdleConnsPerHost: 64,
		IdleConnTimeout:     60 * time.Second,
		ForceAttemptHTTP2:   true,
	}
	h.client = &http.Client{Transport: transport}
	// A program that makes an HTTP for each request, and does not close it, would run out of files.
	// The pointer is weak because cfg.DialContext may lead back to h, which would then never be
	// freed. A transport that has connections is kept by them.
	runtime.AddCleanup(h, func(p weak.Pointer[http.Transport]) {
		if t := p.Value(); t != nil {
			t.CloseIdleConnections()
		}
	}, weak.Make(transport))
	return h, nil
}

// Close stops the renewal of all locks that were not unlocked, so they end with their leases, ends
// all Mirrors, and closes idle connections. Lock, TryLock and WithLock stop waiting, with ErrClosed;
// other calls that are running go on. It waits for up to 2 s
// for the release of locks whose Unlock was called with a context that has ended.
func (h *HTTP) Close() error {
	h.cancel(ErrClosed)
	h.work.Wait()
	h.client.CloseIdleConnections()
	return nil
}

// call is a request that may be sent several times.
type call struct {
	method, path string
	query        url.Values
	header       http.Header
	body         []byte
	repeat       bool          // an unknown outcome may be repeated
	ownKey       bool          // do chooses the Idempotency-Key
	wait         time.Duration // how much longer than usual the server may take
	err          error         // the body cannot be encoded
	refusal      error         // the last response that was not a success
	session      string        // that the last response has named

	// Only a wait for a lock has these. beforeRetry reports whether it has changed the request.
	until       time.Time
	beforeRetry func() bool
}

// write makes c a write that may be repeated: it has an Idempotency-Key, the caller's or one of its
// own.
func (c *call) write(key string) *call {
	if c.ownKey = key == ""; !c.ownKey {
		c.header.Set("Idempotency-Key", key)
	}
	c.repeat = true
	return c
}

// newCall makes a call; body is encoded as JSON unless it is nil. If that fails, do returns the error.
func newCall(method, path string, body any) *call {
	c := &call{method: method, path: path, query: url.Values{}, header: http.Header{}, repeat: method == http.MethodGet}
	if body != nil {
		if c.body, c.err = marshalRequest(body); c.err != nil {
			c.err = fmt.Errorf("encode request: %w", c.err)
		}
		c.header.Set("Content-Type", "application/json")
	}
	return c
}

// do sends a call until a server gives a final answer, and decodes that into out, unless out is
// nil.
func (h *HTTP) do(ctx context.Context, c *call, out any) error {
	if c.err != nil {
		return c.err
	}
	var keys *sequence
	if c.ownKey {
		keys = h.sequences.take()
		defer h.sequences.give(keys)
		keys.number(c.header)
	}
	giveUp := time.Now().Add(h.patience)
	if c.until.After(giveUp) {
		giveUp = c.until
	}
	unsure := false // an attempt may have been applied
	unverified := 0 // servers in a row whose certificates this client does not accept
	for n := 0; ; n++ {
		server := h.current.Load()
		err := h.cfg.withToken(ctx, func(token string) error {
			return h.attemptUnlessSilent(ctx, c, server, token, out)
		})
		if err == nil {
			return nil
		}
		if c.method == http.MethodGet {
			err = readError(err)
		}
		if ended(ctx, err) {
			if errors.Is(ctx.Err(), context.DeadlineExceeded) { // the server may be silent, so the next call avoids it
				h.current.CompareAndSwap(server, server+1)
			}
			return &InterruptedError{Do: c.name(), MayHaveApplied: c.method != http.MethodGet, Err: ctx.Err()}
		}
		unsure = unsure || MayHaveApplied(err)
		if errors.As(err, new(*certificateError)) {
			unverified++
		} else {
			unverified = 0
		}
		wait, again := c.again(err, n)
		if !again || h.patience < 0 || time.Now().Add(wait).After(giveUp) || unverified >= len(h.bases) {
			return c.mostTelling(err)
		}
		if !errors.Is(err, ErrRateLimited) {
			h.current.CompareAndSwap(server, server+1)
		}
		h.log.Debug("trying again", "call", c.name(), "server", h.base(server).url, "err", err)
		if sleep(ctx, wait) != nil {
			return &InterruptedError{
				Do: c.name(), MayHaveApplied: unsure && c.method != http.MethodGet, Err: ctx.Err(), Last: err,
			}
		}
		if changed := c.beforeRetry != nil && c.beforeRetry(); changed || c.ownKey && !unsure {
			// If nothing was applied, this may be another request. It has to be for an acquire
			// whose wait a node has ended because it drains: the servers remember that answer.
			keys.number(c.header)
		}
	}
}

// mostTelling returns the error of a call that has given up. A server that has said why it is unavailable explains more
// than a later one that could not be reached.
func (c *call) mostTelling(last error) error {
	if errors.Is(last, ErrUnavailable) && errors.Is(c.refusal, ErrUnavailable) {
		return c.refusal
	}
	return last
}

// again decides whether a call is sent again, and after which pause.
func (c *call) again(err error, n int) (time.Duration, bool) {
	var e *wire.Error
	if !errors.As(err, &e) || c.wait > 0 && errors.As(err, new(silentError)) { // see HTTP.acquire
		return 0, false
	}
	switch {
	case e.Retry == wire.RetrySafe, e.Code == wire.UnknownOutcome && e.Retry == wire.RetryUnknown && c.repeat:
		return pauseFor(e, n), true
	}
	return 0, false
}

func (c *call) name() string { return c.method + " " + c.path }

func (h *HTTP) base(server uint32) serverURL { return h.bases[int(server)%len(h.bases)] }

// attemptLimit bounds one attempt. A read leaves time to ask each of the other servers, because the first one may hang.
// A write waits longer: its outcome would be unknown.
func (h *HTTP) attemptLimit(c *call) time.Duration {
	if c.method != http.MethodGet || h.patience < 0 {
		return attemptLimit
	}
	return min(attemptLimit, max(h.patience/time.Duration(len(h.bases)), time.Second))
}

// attempt sends one HTTP request. If there is no answer, the error is an *Error with the class that
// fits: ErrUnavailable if there was no connection, ErrUnknownOutcome if it broke.
func (h *HTTP) attempt(ctx context.Context, c *call, base serverURL, token string, out any) error {
	limited, cancel := context.WithTimeout(ctx, h.attemptLimit(c)+c.wait)
	defer cancel()
	// If a kept connection breaks, net/http itself repeats a request that has an Idempotency-Key.
	// The answer to the repeat does not say what became of the first one.
	var conns atomic.Int32
	limited = httptrace.WithClientTrace(limited,
		&httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { conns.Add(1) }})
	resp, err := h.send(limited, c, base, token)
	if err != nil {
		sent := conns.Load() > 0
		if err = notAnswered(ctx, c, base, err, sent); sent {
			err = maybeApplied(c, err)
		}
		return err
	}
	defer resp.Body.Close()
	c.session = resp.Header.Get("Conclave-Session")
	if resp.StatusCode >= 300 {
		if err = answerError(resp); conns.Load() > 1 {
			err = maybeApplied(c, err)
		}
		c.refusal = err
		return err
	}
	if out == nil {
		_, err = io.Copy(io.Discard, io.LimitReader(resp.Body, maxAnswer))
	} else {
		err = json.NewDecoder(io.LimitReader(resp.Body, maxAnswer)).Decode(out)
	}
	if err != nil {
		return notAnswered(ctx, c, base, err, true)
	}
	return nil
}

// send sends a call to a server, and returns its answer without the body.
func (h *HTTP) send(ctx context.Context, c *call, base serverURL, token string) (*http.Response, error) {
	target := base.url + c.path
	if len(c.query) > 0 {
		target += "?" + c.query.Encode()
	}
	req, err := http.NewRequestWithContext(ctx, c.method, target, bytes.NewReader(c.body))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", c.name(), err)
	}
	if c.beforeRetry != nil && h.patience >= 0 {
		req.GetBody = nil // otherwise net/http may repeat the request itself, with the whole wait
	}
	req.Header = c.header.Clone()
	req.Header.Set("User-Agent", h.cfg.agent())
	base.logIn(req.Header)
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := h.client.Do(req)
	if err == nil {
		h.health[base.url].heard()
	}
	return resp, err
}

// notAnswered returns the error of a request without an answer. sent is false if there was no
// connection for it. The end of the caller's context stays as it is.
func notAnswered(parent context.Context, c *call, base serverURL, err error, sent bool) error {
	if parent.Err() != nil {
		return parent.Err()
	}
	switch {
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return &certificateError{wire.Errorf(wire.Unavailable, "%s: %v", base, err)}
	case !sent:
		return wire.Errorf(wire.Unavailable, "%s: %v", base, err)
	}
	return wire.Errorf(wire.UnknownOutcome, "%s at %s: %v", c.name(), base, err)
}

// certificateError says that the certificate of a server is expired, of an unknown authority, or of
// another host. Another server may have a good one, but waiting does not help.
type certificateError struct{ refused *wire.Error }

func (e *certificateError) Error() string { return e.refused.Error() }
func (e *certificateError) Unwrap() error { return e.refused }

// maybeApplied returns the error of a write that was sent before, on a connection that broke. Its last
// copy was not applied, but the first one may have been.
func maybeApplied(c *call, err error) error {
	var e *wire.Error
	if c.method != http.MethodGet && errors.As(err, &e) && e.Retry == wire.RetrySafe {
		return wire.Errorf(wire.UnknownOutcome, "%s was sent on a connection that broke, and then: %v", c.name(), err)
	}
	return err
}

// readError returns the error of a read. It has no outcome that could be unknown.
func readError(err error) error {
	var e *wire.Error
	if errors.As(err, &e) && e.Code == wire.UnknownOutcome {
		return wire.Errorf(wire.Unavailable, "%s", e.Message)
	}
	return err
}

// answerError is the error of an answer that is not a success. If something else than a Conclave
// server has answered (a proxy, say), a status of 500 or more leaves the outcome unknown, and any
// other is a bad request.
func answerError(resp *http.Response) error {
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	if refused := problemError(body); refused != nil {
		return refused
	}
	text := strings.TrimSpace(string(body[:min(len(body), 200)]))
	if resp.StatusCode >= 500 {
		return wire.Errorf(wire.UnknownOutcome, "%s: %s", resp.Status, text)
	}
	return wire.Errorf(wire.BadRequest, "%s: %s", resp.Status, text)
}

// problemError reads the problem document of a refusal. It returns nil if the body is not one.
func problemError(body []byte) error {
	var p wire.Problem
	if json.Unmarshal(body, &p) != nil || p.Code == "" {
		return nil
	}
	message := p.Detail
	if message == "" {
		message = p.Title
	}
	if p.Code == wire.NoSession {
		message = "the room has no live session; to open a persistent one, write or lock with client.OpenLasting()"
	}
	return refusalError(&wire.Error{Code: p.Code, Message: message, Retry: p.Retry, Details: p.Details})
}

// setMillis sets a duration parameter, in whole milliseconds, unless it is 0.
func setMillis(q url.Values, name string, d time.Duration) {
	if d != 0 {
		q.Set(name, strconv.FormatInt(d.Milliseconds(), 10))
	}
}

// setNumber sets a numeric parameter unless it is 0.
func setNumber[N int | uint64](q url.Values, name string, n N) {
	if n != 0 {
		q.Set(name, fmt.Sprint(n))
	}
}

// setString sets a parameter unless it is empty.
func setString(q url.Values, name, value string) {
	if value != "" {
		q.Set(name, value)
	}
}

// get answers a plain GET.
func get[T any](ctx context.Context, h *HTTP, path string) (*T, error) {
	c := newCall(http.MethodGet, path, nil)
	return answer[T](ctx, h, c)
}

// answer runs a call and decodes its answer.
func answer[T any](ctx context.Context, h *HTTP, c *call) (*T, error) {
	out := new(T)
	if err := h.do(ctx, c, out); err != nil {
		return nil, err
	}
	return out, nil
}
