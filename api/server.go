package api

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"conclave/api/webhook"
	"conclave/cluster"
	"conclave/fsm"
)

// Node is what this package needs of a cluster node. NodeOf makes one. cluster.Node documents the methods.
type Node interface {
	ID() string
	Incarnation() uint64
	View() *fsm.View
	Ring(room string) *fsm.Ring
	Observe(f func(*fsm.Published)) (remove func())

	Relay(e *cluster.Ephemeral)
	ObserveEphemeral(f func([]*cluster.Ephemeral)) (remove func())
	Relayed() (superseded, lost uint64)

	Do(ctx context.Context, c *fsm.Command) (*fsm.Result, error)
	NewLane() Lane
	Read(ctx context.Context) (*fsm.View, error)
	Stale() (*fsm.View, error)
	WaitRev(ctx context.Context, rev uint64) (*fsm.View, error)
	Renew(ctx context.Context, r fsm.LeaseRef) (time.Duration, error)
	TimeLeft(ctx context.Context, refs []fsm.LeaseRef) map[fsm.LeaseRef]time.Duration

	ServeDebugReports(f cluster.DebugReporter)
	DebugReport(ctx context.Context, id string, record time.Duration) ([]byte, error)

	WhyNotReady() []string
	NoLeaderSince() time.Time
	Status(ctx context.Context) cluster.Status
	OwnStatus() cluster.Status
	AddMember(ctx context.Context, id, peerAddr string, replica bool, ifConfig uint64) error
	ReplaceMember(ctx context.Context, id, peerAddr string, replica bool, ifConfig uint64) error
	RemoveMember(ctx context.Context, id string, force bool, ifConfig uint64) error
	Promote(ctx context.Context, id string, ifConfig uint64) error
	Demote(ctx context.Context, id string, ifConfig uint64) error
	Transfer(ctx context.Context, to string) error
	FinishUpgrade(ctx context.Context) error
}

// Lane is the queue of one connection's commands; see cluster.Lane.
type Lane interface {
	Submit(c *fsm.Command, done func(*fsm.Result, error))
	SubmitTraced(span string, c *fsm.Command, done func(*fsm.Result, error))
}

// NodeOf makes the Node of a Server from a cluster node.
func NodeOf(n *cluster.Node) Node { return clusterNode{n} }

type clusterNode struct{ *cluster.Node }

func (s clusterNode) NewLane() Lane { return s.Node.NewLane() }

// Config configures a Server. With the zero value every caller has every right, and sessions get the
// standard profile.
type Config struct {
	// Version of the program, for GET /v1.
	Version string
	// Auth checks tokens; nil gives every caller every right.
	Auth Authenticator
	// WebhookSecret returns the secret of a key that signs webhooks; nil if the node has no keys file.
	WebhookSecret func(key string) ([]byte, error)
	// URL is where clients reach this server, such as https://n1.internal:7400. Receivers of webhooks are told so.
	URL string
	// MonitorSecrets are bearer tokens that read the metrics, the status, the charts and the reasons of /readyz.
	MonitorSecrets []string
	// Exposed says why the server must serve no clients just now, or "": see cluster.Node.Exposed. nil means never.
	Exposed func() string
	// Origins are the web origins whose pages may call, "*" for all. Pages from this server itself may always call.
	// Dev also allows pages from localhost, at any port.
	Origins []string
	Dev     bool
	// NoClientJS switches GET /sdk/client.js off.
	NoClientJS bool
	// Hosts are further addresses of this server, with or without a port, that clients on this machine may use
	// besides loopback and the hosts of Origins.
	Hosts []string
	// TrustedProxies are the networks of proxies that may say on whose behalf they call; see clientAddress.
	TrustedProxies []netip.Prefix
	// Profile is the limit profile of sessions that are opened without one; "" means standard. Profiles are the
	// operator's own, which may replace built-in ones.
	Profile  string
	Profiles map[string]Profile
	// TokenWritesPerS and TokenWritesBurst limit the writes of one token's subject in a room through this node; 0
	// means 1,000 and 2,000.
	TokenWritesPerS, TokenWritesBurst int
	// MaxConnections bounds the connections that Listener accepts; 0 means 15,000. MaxSockets bounds those that stay
	// open, WebSocket and events; 0 means two thirds of MaxConnections, which leaves some for other requests.
	MaxConnections, MaxSockets int
	// AddressShare is the percentage of either that one client address may use; 0 means 25. See clientAddress.
	AddressShare int
	// RequestBytes bounds the memory of requests under way, besides 32 KiB of each connection; 0 means 128 MiB.
	// Answers that are being read may use as much again. One client address may use a quarter of either.
	RequestBytes int
	// BytesOutPerS bounds how many bytes of answers and snapshots one client address may read; 0 means 64 MiB. The
	// bytes of 16 seconds may be read at once.
	BytesOutPerS int
	// Backlog is how many bytes of events one watcher may be behind before it gets a snapshot instead; 0 means 1 MiB.
	// If the session is larger than that, its size is the bound.
	Backlog int
	// Pace has the intervals and timeouts of sockets and event streams.
	Pace Pace
	// Admin takes the routes for operators out of Handler. Only AdminHandler has them then.
	Admin bool
	// TLS, if set, encrypts the connections of Listener. With PlainToo, clients may also connect without TLS.
	TLS      *tls.Config
	PlainToo bool
	// Certificates say when the certificates in use end, by the port that they are for.
	Certificates map[string]func() time.Time
	// Metrics are served besides those of this package.
	Metrics []prometheus.Collector
	// Tracer records writes and their steps; nil records nothing.
	Tracer Tracer
	// DebugFiles returns files for debug reports, by their names: what the program knows and this package does not,
	// such as the settings and the latest lines of the log. They must have no secrets. nil means none.
	DebugFiles func() map[string][]byte
	// Logger receives internal errors; nil discards them.
	Logger *slog.Logger
	// LogLevel is the level of Logger, which operators can change.
	LogLevel *slog.LevelVar

	clock func() time.Duration // monotonic clock of the rate limits; only tests set it
	wall  func() int64         // likewise, Unix ms for the figures of rooms and the charts
}

// Server serves one node's clients. Its methods may be called from any goroutine.
type Server struct {
	cfg       Config
	node      Node
	log       *slog.Logger
	auth      Authenticator
	turnstile turnstile
	profiles  map[string]Profile
	meter     *meter
	throttle  *throttle
	accounts  *accounts
	requests  *budget // memory of requests under way
	answers   *budget // memory of answers that clients are reading
	hosts     hostSet // names of this server that clients on this machine may use
	grants    *grants
	sender    *webhook.Sender
	load      loadTable
	rankings  rankings
	chart     chartLog
	gathered  gatheredCharts
	metrics   *metrics
	hub       *hub
	conns     *places
	backups   chan struct{} // holds one for each backup that is sent
	recorder  chan struct{} // holds one while a profile is recorded
	parsing   chan struct{} // holds one for each large text that is parsed
	handler   http.Handler
	remove    []func() // each removes an observer of the node

	tokenQuota, readQuota quota

	lastStatus atomic.Pointer[sharedStatus]
	adminAddr  atomic.Pointer[net.TCPAddr] // set by AdminListener

	running   sync.WaitGroup // keepPoints
	draining  atomic.Bool    // set by Drain
	closing   chan struct{}  // closed when Close begins
	closeOnce sync.Once
}

// Check returns an error if a Server cannot run with this configuration.
func (cfg Config) Check() error {
	all := profiles(cfg.Profiles)
	if _, ok := all[cfg.Profile]; cfg.Profile != "" && !ok {
		return fmt.Errorf("no limit profile is called %q", cfg.Profile)
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if err := checkProfile(name, all[name]); err != nil {
			return fmt.Errorf("limit profile %q: %w", name, err)
		}
	}
	for _, n := range []int{cfg.TokenWritesPerS, cfg.TokenWritesBurst} {
		if n < 0 || n > maxTokenWrites {
			return fmt.Errorf("writes of a token: %d is outside the range from 0 to %d", n, maxTokenWrites)
		}
	}
	return nil
}

// New makes the server of an open node. Close it before the node. New panics on a configuration that Check
// refuses.
func New(cfg Config, node Node) *Server {
	if err := cfg.Check(); err != nil {
		panic("api: " + err.Error())
	}
	cfg.Profile = cmp.Or(cfg.Profile, standardProfile)
	cfg.MaxConnections = cmp.Or(cfg.MaxConnections, 15_000)
	cfg.MaxSockets = cmp.Or(cfg.MaxSockets, cfg.MaxConnections*2/3)
	cfg.AddressShare = cmp.Or(cfg.AddressShare, 25)
	cfg.RequestBytes = cmp.Or(cfg.RequestBytes, 128<<20)
	cfg.BytesOutPerS = cmp.Or(cfg.BytesOutPerS, defaultBytesOut)
	cfg.Backlog = cmp.Or(cfg.Backlog, 1<<20)
	cfg.Pace = paceWithDefaults(cfg.Pace)
	if cfg.clock == nil {
		cfg.clock = monotonicClock()
	}
	if cfg.wall == nil {
		cfg.wall = wallNow
	}
	if cfg.Exposed == nil {
		cfg.Exposed = func() string { return "" }
	}
	if cfg.LogLevel == nil {
		cfg.LogLevel = new(slog.LevelVar)
	}
	accounts := newAccounts(monotonicClock())
	s := &Server{
		accounts: accounts,
		cfg:      cfg,
		node:     node,
		log:      cfg.Logger,
		auth:     cfg.Auth,
		profiles: profiles(cfg.Profiles),
		requests: newBudget(accounts, requestMemory, "request_bytes", cfg.RequestBytes),
		answers:  newBudget(accounts, answerMemory, "answer_bytes", cfg.RequestBytes),
		hosts:    newHostSet(&cfg),
		grants:   newGrants(),
		sender:   newSender(&cfg, node.ID()), turnstile: newTurnstile(),
		backups:  make(chan struct{}, maxBackups),
		recorder: make(chan struct{}, 1),
		parsing:  make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)),
		closing:  make(chan struct{}),
		gathered: gatheredCharts{turn: make(chan struct{}, 1)},
	}
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	s.metrics = newMetrics(cfg.Certificates)
	s.metrics.registry.MustRegister(cfg.Metrics...)
	s.metrics.registry.MustRegister(buildInfo(cfg.Version), shareCollector{node, s.checksTokens()}, webhookCollector{node},
		statusCollector{node}, lastingCollector{node}, s.grants.gauge())
	s.conns = s.newPlaces(httpConns, "http", cfg.MaxConnections, cfg.AddressShare)
	s.meter = newMeter(cfg.clock, s.metrics.refused)
	s.throttle = newThrottle(accounts, cfg.AddressShare)
	s.tokenQuota = quota{
		perS:  cmp.Or(cfg.TokenWritesPerS, defaultTokenPerS),
		burst: cmp.Or(cfg.TokenWritesBurst, defaultTokenBurst),
	}
	s.readQuota = quota{perS: cfg.BytesOutPerS, burst: burstBytesOutFor * cfg.BytesOutPerS}
	s.hub = newHub(s)
	s.chart.add(newReading(time.UnixMilli(cfg.wall())))
	s.running.Go(s.keepPoints)
	node.ServeDebugReports(s.debugReport)
	if node, ok := node.(loadExchange); ok {
		node.ServeLoad(s.loadReport)
	}
	s.remove = append(s.remove, node.Observe(s.grants.observe), node.Observe(s.metrics.observe))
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
		close(s.closing)
		err = s.hub.drain(ctx)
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
	half := time.Now().Add(over / 2)
	time.Sleep(time.Until(half))
	all := s.hub.refuseNew() // otherwise those that are sent away could come back
	for i, w := range all {
		w.drain()
		time.Sleep(time.Until(half.Add(over / 2 * time.Duration(i) / time.Duration(len(all)))))
	}
	time.Sleep(time.Until(half.Add(over / 2)))
}

// isClosing reports whether Close has begun.
func (s *Server) isClosing() bool {
	select {
	case <-s.closing:
		return true
	default:
		return false
	}
}
