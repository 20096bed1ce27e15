package web

import (
	"fmt"
	"net/http"
	"runtime/debug"
	"strconv"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
)

const RouteCaller = "/v1/caller"

const RouteCharts = "/v1/cluster/charts"

// The routes of the console's files. They are public code, so they need no token.
const (
	RouteConsole      = "/console"
	RouteConsoleIndex = "/console/"
	RouteConsoleFile  = "/console/:file"
)

// WriteProblem answers with an RFC 9457 problem document.
func WriteProblem(w http.ResponseWriter, e *wire.Error) {
	writeProblemStatus(w, wire.Codes[e.Code].Status, e)
}

func writeProblemStatus(w http.ResponseWriter, status int, e *wire.Error) {
	// Only requests that were certainly not applied get Retry-After, since proxies and HTTP clients repeat a request
	// because of it.
	if e.Retry == wire.RetrySafe {
		ms := protocol.RetryAfter
		if n, ok := e.Details["retry_after_ms"].(int); ok {
			ms = n
		}
		w.Header().Set("Retry-After", strconv.Itoa((ms+999)/1000))
	}
	if status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer") // RFC 9110 requires it
	}
	w.Header().Set("Content-Type", "application/problem+json")
	w.Header().Set("Cache-Control", "no-store") // otherwise a CDN may keep a 404
	w.Header().Del("ETag")
	w.WriteHeader(status)
	// The client may be gone; ignore the write error.
	_, _ = w.Write(protocol.Marshal(wire.Problem{
		Type:    "about:blank",
		Title:   http.StatusText(status),
		Status:  status,
		Detail:  e.Message,
		Code:    e.Code,
		Retry:   e.Retry,
		Details: e.Details,
	}))
}

// The routes of connections that stay open. metrics and cors treat them differently.
const (
	RouteSocket = "/v1/rooms/:room/socket"
	RouteEvents = "/v1/rooms/:room/events"

	RoutePrefixEvents = "/v1/events"
)

// Handler serves one route. An error that it returns is sent as a problem document; then it must not have
// written anything. The handler of a read may run more than once: see Input.Reserve.
type Handler func(c *gin.Context, in *Input) error

// Probe adds a route that reads, and is always answered.
func (s *Front) Probe(r gin.IRoutes, path string, h Handler) {
	r.GET(path, s.Handle(h))
	r.HEAD(path, s.Handle(h)) // net/http drops the body
}

// Read adds a route that reads, within the caller's limit of reads.
func (s *Front) Read(r gin.IRoutes, path string, h Handler) {
	s.Probe(r, path, func(c *gin.Context, in *Input) error {
		if bad := in.Remote.MayRead(); bad != nil {
			pause(c.Request, limit.RefusalPause) // so that a client which asks again at once costs little
			return bad
		}
		return h(c, in)
	})
}

// Handle makes a gin handler of h.
func (s *Front) Handle(h Handler) gin.HandlerFunc {
	return func(c *gin.Context) {
		m, in := measure(c), s.NewInput(c)
		defer in.release()
		sender, throttle := s.SenderOf(c.Request), s.limits.Throttle
		user := limit.User{Addr: in.Remote.Addr, Caller: sender.Share(in.Remote.Addr), Name: c.Request.RemoteAddr}
		if sender.IsProvenBackend() {
			throttle.Excuse(user.Addr, limit.HttpRequestTime)
		}
		s.ExemptBackend(in)
		debtor := user
		if peer := sender.PeerID(); peer != "" { // the work that its writes cause is charged under that name
			debtor.Room, debtor.Name = roomOf(c), peer
		}
		pause(c.Request, throttle.Spare(debtor, throttle.Debt(user.Caller), 0, 0))
		if err := in.serve(h); err != nil {
			s.logRefusal(c, err)
			s.Fail(c, err)
		}
		in.Remote.Charge(c.Writer.Size())
		took := m.work.Lap()
		throttle.Spare(user, throttle.Request(user.Addr, user.Caller, took, 0), took, 0)
	}
}

// ExemptBackend lifts the rate limit for reads from a request whose token shows that it is a backend's.
func (s *Front) ExemptBackend(in *Input) {
	in.Remote.Unmetered = !s.cfg.MetersBackends && s.SenderOf(in.Request()).IsProvenBackend()
}

func (s *Front) logRefusal(c *gin.Context, err error) {
	if !s.svc.LogsRefusals() {
		return
	}
	if by, unknown := s.Caller(c.Request, roomOf(c), ""); unknown == nil {
		s.svc.LogRefusal(roomOf(c), &by, protocol.WireError(err))
	}
}

// Fail answers with an error. An error that is a bug is logged, and the client gets its request id.
func (s *Front) Fail(c *gin.Context, err error) {
	e := protocol.WireError(err)
	if e.Code == wire.Internal {
		e = s.svc.InternalError(err, "method", c.Request.Method, "path", c.Request.URL.Path)
	}
	s.FailStatus(c, wire.Codes[e.Code].Status, e)
}

// ErrClientGone is the error of a request whose client has hung up. Nobody reads it.
var ErrClientGone = wire.Errorf(wire.UnknownOutcome, "the client ended the request")

func (s *Front) FailStatus(c *gin.Context, status int, e *wire.Error) {
	if e == ErrClientGone || e.Code == wire.UnknownOutcome && c.Request.Context().Err() != nil {
		c.Set(clientGone, true)
	} else {
		s.metrics.Errors.WithLabelValues(string(e.Code)).Inc()
	}
	noteRefusal(c, e)
	if !c.Writer.Written() {
		writeProblemStatus(c.Writer, status, e)
	}
}

// RecoverPanic answers a panic with an internal error. http.ErrAbortHandler is not a bug and goes on to
// net/http.
func (s *Front) RecoverPanic(c *gin.Context) {
	defer func() {
		switch p := recover(); p {
		case nil:
		case http.ErrAbortHandler:
			panic(p)
		default:
			s.Fail(c, fmt.Errorf("panic: %v\n%s", p, debug.Stack()))
			c.Abort()
		}
	}()
	c.Next()
}

func BeginEvents(w http.ResponseWriter) {
	h := w.Header()
	h.Set("Content-Type", "text/event-stream")
	h.Set("Cache-Control", "no-store, no-transform") // a proxy that compresses would hold events back
	h.Set("X-Accel-Buffering", "no")                 // otherwise nginx buffers events
	w.WriteHeader(http.StatusOK)
}

// RefuseEvents answers a stream that does not begin. A browser's EventSource gives up for good after any status but
// 200. If a later attempt may succeed, it gets a stream without events, which says when to connect again.
func (s *Front) RefuseEvents(c *gin.Context, err error) {
	e := protocol.WireError(err)
	if e.Retry != wire.RetrySafe || c.GetHeader("Accept") != "text/event-stream" {
		s.Fail(c, err)
		return
	}
	BeginEvents(c.Writer)
	fmt.Fprintf(c.Writer, "retry: %d\n\n", protocol.RetryAfter)
}

// RouteClientJS has the client for web pages. It is public code, so it needs no token, and every origin may read it.
const RouteClientJS = "/sdk/client.js"
