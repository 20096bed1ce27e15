package api

import (
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"conclave/api/internal/admin"
	"conclave/api/internal/limit"
	"conclave/api/internal/metrics"
	"conclave/api/internal/protocol"
	"conclave/api/internal/rooms"
	"conclave/api/internal/service"
	"conclave/api/internal/socket"
	"conclave/api/internal/watch"
	"conclave/api/internal/web"
	"conclave/api/internal/webhook"
)

// Server serves one node's clients. Its methods may be called from any goroutine.
type Server struct {
	cfg  Config
	node Node

	// The parts, each of which uses only those before it.
	metrics *metrics.Set
	limits  *limit.Limits
	svc     *service.Service
	hub     *watch.Hub
	front   *web.Front
	sockets *socket.Handler
	rooms   *rooms.Handlers
	admin   *admin.Handlers

	handler http.Handler
	remove  []func() // each removes an observer of the node

	running   sync.WaitGroup // KeepPoints, Recent.Run
	draining  atomic.Bool    // set by Drain
	Closing   chan struct{}  // closed when Close begins
	closeOnce sync.Once
}

// New makes the server of an open node. Close it before the node. New panics on a configuration that Check
// refuses.
func New(cfg Config, node Node) *Server {
	if err := cfg.Check(); err != nil {
		panic("api: " + err.Error())
	}
	limitsBackends := cfg.TokenWritesPerS != 0 || cfg.TokenWritesBurst != 0
	metersBackends := cfg.BytesOutPerS != 0
	cfg = cfg.withDefaults()
	m := metrics.New(cfg.Certificates)
	m.Registry.MustRegister(cfg.Metrics...)
	limits := limit.New(limit.Config{
		MaxConnections: cfg.MaxConnections, AddressShare: cfg.AddressShare, RequestBytes: cfg.RequestBytes,
		BytesOutPerS: cfg.BytesOutPerS, TrustedProxies: cfg.TrustedProxies, TLS: cfg.TLS, PlainToo: cfg.PlainToo,
		Pace: cfg.Pace, Clock: cfg.clock,
	}, m)
	svc := service.New(service.Config{
		NodeID: node.ID(),
		Auth:   cfg.Auth, Profile: cfg.Profile, Profiles: protocol.Profiles(cfg.Profiles), AddressShare: cfg.AddressShare,
		TokenQuota: limit.Quota{PerS: cfg.TokenWritesPerS, Burst: cfg.TokenWritesBurst}, Log: cfg.Logger,
		Wall: cfg.wall, NeedsPolicy: cfg.NeedsPolicy, LimitsBackends: limitsBackends, LogRefusals: cfg.LogRefusals,
	}, node, limits)
	limits.OnDropped = svc.DroppedConnections
	hub := watch.NewHub(watch.Config{
		MaxSockets: cfg.MaxSockets, AddressShare: cfg.AddressShare, Backlog: cfg.Backlog, Pace: cfg.Pace,
		Exposed: cfg.Exposed, Tracer: cfg.Tracer,
	}, node, svc, limits, m)
	limits.Throttle.OnStrain(func() { svc.NoteStrain(hub.Places) })
	front := web.New(web.Config{
		Origins: cfg.Origins, Hosts: cfg.Hosts, Dev: cfg.Dev, MonitorSecrets: cfg.MonitorSecrets, Exposed: cfg.Exposed,
		Tracer: cfg.Tracer, MetersBackends: metersBackends,
	}, node, svc, limits, m)
	s := &Server{cfg: cfg, node: node, metrics: m, limits: limits, svc: svc, hub: hub, front: front, Closing: svc.Closing}
	s.sockets = socket.New(socket.Config{
		Tracer: cfg.Tracer, Clock: cfg.clock, MetersBackends: metersBackends,
	}, node, front, hub, svc, limits, m)
	s.rooms = rooms.New(rooms.Config{
		Admin: cfg.Admin, NoClientJS: cfg.NoClientJS, Clock: cfg.clock, Wall: cfg.wall,
	}, node, front, hub, svc, limits, m)
	s.admin = admin.New(admin.Config{
		Version: cfg.Version, URL: cfg.URL, MaxSockets: cfg.MaxSockets, TLS: cfg.TLS, LogLevel: cfg.LogLevel,
		DebugFiles: cfg.DebugFiles, WebhookSecret: cfg.WebhookSecret, Clock: cfg.clock, Wall: cfg.wall,
	}, node, front, hub, svc, m)
	if cfg.WebhookTransport != nil {
		s.admin.Sender.Transport = cfg.WebhookTransport
	}
	s.running.Go(s.admin.KeepPoints)
	s.running.Go(func() { svc.Recent.Run(svc.Closing) })
	s.remove = append(s.remove, node.Observe(svc.Grants.Observe), node.Observe(m.Observer(node.ID(), node.Incarnation())),
		node.Observe(svc.Recent.Observe), node.Observe(svc.Tenants.Observer(node.ID(), node.Incarnation())))
	s.handler = s.routes()
	return s
}

// Handler serves HTTP requests and WebSocket upgrades. Serve it on a Listener and with ConnState, which
// bound the connections.
func (s *Server) Handler() http.Handler { return s.handler }

// Close ends all waits, tells sockets to reconnect to another node, and waits for them until ctx ends. It
// may be called twice. Shut the http.Server down afterwards, since a handler that waits for a lock returns
// only after Close has begun.
func (s *Server) Close(ctx context.Context) error {
	var err error
	s.closeOnce.Do(func() {
		close(s.svc.Closing)
		s.front.Close()
		err = s.hub.Drain(ctx)
		s.running.Wait()
		for _, remove := range s.remove {
			remove()
		}
	})
	return err
}

// Drain makes a node that is about to close not ready, while it serves as before. In the second half of the time, when
// load balancers should have noticed, it sends the sockets away one by one: otherwise all of them would connect to the
// other nodes at once.
func (s *Server) Drain(over time.Duration) {
	s.draining.Store(true)
	time.Sleep(over / 2)
	s.SendSocketsAway(over / 2)
}

// Sockets returns the number of open sockets and event streams.
func (s *Server) Sockets() int { return len(s.hub.Watchers()) }

// SendSocketsAway is the second half of Drain: it makes the node not ready, refuses new sockets, and spreads the closes
// of the open ones over the given time.
func (s *Server) SendSocketsAway(over time.Duration) {
	s.draining.Store(true)
	start := time.Now()
	s.hub.SetRefusing(true) // otherwise those that are sent away could come back
	all := s.hub.Watchers()
	for i, w := range all {
		w.Drain()
		time.Sleep(time.Until(start.Add(over * time.Duration(i) / time.Duration(len(all)))))
	}
	time.Sleep(time.Until(start.Add(over)))
}

// Listener returns a listener for the clients of this server. It closes the connections for which there is no place,
// and ends those whose client reads nothing for Pace.Stall while the server writes. If l is a TCP socket on Linux, it
// also drops the connections that the node has no time for.
func (s *Server) Listener(l net.Listener) net.Listener {
	return s.WrappedListener(l, func(l net.Listener) net.Listener { return l })
}

// WrappedListener is Listener with a layer in between, such as one that reads the PROXY protocol. That layer gets only
// the connections that the node has time for, and the limits apply to the addresses that it reports.
func (s *Server) WrappedListener(l net.Listener, wrap func(net.Listener) net.Listener) net.Listener {
	return s.limits.Listen(wrap(s.limits.Entrance(l)), s.limits.Conns, true)
}

// OverloadWarning returns a warning while the node keeps refusing writes or dropping connections for lack of time, and
// otherwise "".
func (s *Server) OverloadWarning() string {
	const overloaded, see = "this node is overloaded: ", ` ("Overload" in docs/sizing.md)`
	switch writes, connections := s.limits.RefusesWrites(), s.limits.Overloaded(); {
	case writes && connections:
		return overloaded + "clients write more than the cluster can apply, and more of them connect than it has CPU " +
			"time for, so both have to wait. Give the nodes more CPU time" + see
	case writes:
		return overloaded + "clients write more than the cluster can apply, so some writes have to wait. " +
			"Find the busiest tenants and rooms with `conclave top`, or give the nodes more CPU time" + see
	case connections:
		return overloaded + "more clients connect than it has CPU time for, so some of them have to wait. " +
			"Give the nodes more CPU time, or add a replica" + see
	}
	return ""
}

// ConnState is the hook of that name in the http.Server that serves a Listener.
func (s *Server) ConnState(conn net.Conn, state http.ConnState) { limit.NoteState(conn, state) }

// DeliverWebhooks sends to the receivers of webhooks whenever the node leads, until ctx ends. pause is the time after a
// first failure.
func (s *Server) DeliverWebhooks(ctx context.Context, node webhook.Node, pause time.Duration) {
	webhook.Deliver(ctx, webhook.Config{
		Node: node, Sender: s.admin.Sender, Message: s.admin.WebhookMessage,
		Pause: pause, Log: s.cfg.Logger, Failures: &s.admin.Failures,
	})
}
