package client

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"conclave/internal/dialer"
)

// HTTP works on rooms without joining them: it is for tools, back ends and jobs. Its methods do
// what those of Room do, take the same options, and have the room's name as their first argument.
// Use Client.Join for a program that takes part in a room.
//
// A call asks the server that answered last. If that one cannot serve it, the call goes on to the
// next server, for as long as Config.Patience says. It repeats a request only where that is
// harmless. So a change that may have been applied is sent again with the same idempotency key, for
// up to five minutes, and the servers apply it once; a change of the cluster's members is not sent
// again. If no attempt tells what became of such a change, the error is ErrUnknownOutcome.
//
// A write that was given up is never applied after a later one to its room has succeeded. The client tells the servers
// so in the background, and its next writes to that room wait for their confirmation.
//
// All methods may be called from any goroutine. At most 256 requests for keys and locks are in flight. The others wait
// in a queue, where releases go first and the rooms take turns. A call that runs out of Config.Patience there, or has
// too little of its context's time left, fails without being sent. Renewals have 256 slots of their own. A stream, and
// a wait for a lock that somebody else holds, each have a request outside of the queue. Simultaneous calls with the
// same token may share a request. Each keeps its own outcome, and they take effect in no order.
type HTTP struct {
	cfg      Config
	log      *slog.Logger
	bases    []serverURL
	patience time.Duration
	client   *http.Client
	dialer   *dialer.Servers
	current  *atomic.Uint32 // grows with each move; modulo len(bases), the server that is asked first

	health map[string]*serverHealth // by URL

	instance    string       // tells this client's locks from those of other processes with the same LockOwner
	renewalTook atomic.Int64 // the round trip of the latest renewal that has succeeded, in nanoseconds

	shortTimes shortTimes
	throttled  throttleWarning
	sequences  sequences
	seals      *seals
	queue      callQueue
	renewals   callQueue
	renewer    *renewer
	batches    batches
	waits      atomic.Int32 // the calls that wait for a lock at a server
	handles    lockHandles
	abandoned  *sync.Map // a set of grantID: those whose release may still arrive

	ctx    context.Context // ends with Close, and with it the locks
	cancel context.CancelCauseFunc
	work   sync.WaitGroup // the goroutines that keep locks
}

// attemptLimit bounds one attempt. Servers answer sooner if they can answer at all.
const attemptLimit = 10 * time.Second

// maxIdle keeps the connections of all requests that may be in flight, and some for waits and probes.
const maxIdle = 2*maxInFlight + 64

// maxAnswer bounds the body of an answer.
const maxAnswer = 64 << 20

// NewHTTP makes an HTTP client. It does not connect to a server yet. It returns an error if
// Config.Servers is empty or has something that is not the URL of a server.
func NewHTTP(cfg Config) (*HTTP, error) {
	bases, err := cfg.servers()
	if err == nil && cfg.Patience > 0 {
		err = tooShort("Patience", cfg.Patience)
	}
	if err != nil {
		return nil, err
	}
	h := &HTTP{cfg: cfg, log: cfg.logger(), bases: bases, patience: cfg.Patience, current: new(atomic.Uint32)}
	h.dialer = cfg.newDialer(bases, connectLimit)
	h.abandoned = new(sync.Map)
	h.renewer, h.seals = newRenewer(h), newSeals(h)
	h.instance = rand.Text()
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
		DialContext:         h.rotatingDial(),
		TLSClientConfig:     cfg.TLS.Clone(), // net/http adds HTTP/2 to it
		TLSHandshakeTimeout: 5 * time.Second,
		MaxIdleConns:        maxIdle,
		MaxIdleConnsPerHost: maxIdle,
		IdleConnTimeout:     60 * time.Second,
		ForceAttemptHTTP2:   true,
		// All requests share one HTTP/2 connection, so a silent one would never become idle.
		HTTP2: &http.HTTP2Config{SendPingTimeout: 3 * time.Second, PingTimeout: 3 * time.Second},
	}
	h.client = &http.Client{Transport: transport, CheckRedirect: keepMethod}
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
// all Mirrors, and closes the connections that are idle or belong to Streams. Lock, TryLock and
// WithLock stop waiting, with ErrClosed; other calls that are running go on. It waits for up to 2 s
// for the release of locks whose Lock or Unlock had a context that has ended.
func (h *HTTP) Close() error {
	h.cancel(ErrClosed)
	h.work.Wait()
	h.client.CloseIdleConnections()
	return nil
}

func (h *HTTP) base(server uint32) serverURL { return h.bases[int(server)%len(h.bases)] }

// leave sends the next attempt to the next server, on a new connection. Behind a load balancer, the old connections may
// all lead to the node that has failed.
func (h *HTTP) leave(server uint32) {
	h.current.CompareAndSwap(server, server+1)
	h.client.CloseIdleConnections()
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
