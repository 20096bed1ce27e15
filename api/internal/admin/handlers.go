// Package admin has the HTTP routes that operators use: the cluster and its members, policies, webhooks, backups,
// metrics, profiles, and the console with its charts.
//
// Each handler checks that its caller is an operator, after the form of the request. It must never put a secret or a
// webhook's URL into a log or a metric. Package api routes to it, and runs KeepPoints on a goroutine that it waits for.
package admin

import (
	"crypto/tls"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"conclave/api/internal/metrics"
	"conclave/api/internal/service"
	"conclave/api/internal/watch"
	"conclave/api/internal/web"
	"conclave/api/internal/webhook"
)

// Config has the settings of Handlers. api.Config documents them; here LogLevel must not be nil.
type Config struct {
	Version, URL  string
	MaxSockets    int
	TLS           *tls.Config
	LogLevel      *slog.LevelVar
	DebugFiles    func() map[string][]byte
	WebhookSecret func(key string) ([]byte, error)
	Clock         func() time.Duration // monotonic
	Wall          func() int64         // Unix ms
}

// Handlers has one method for each route. They may be called from any goroutine.
type Handlers struct {
	Sender    *webhook.Sender
	Failures  webhook.Failures
	AdminAddr atomic.Pointer[net.TCPAddr] // of the port for operators, once it listens

	cfg     Config
	node    service.Node
	front   *web.Front
	hub     *watch.Hub
	svc     *service.Service
	metrics *metrics.Set

	Backups    chan struct{} // holds one for each backup that is sent
	Recorder   chan struct{} // holds one while a profile is recorded
	gathered   gatheredCharts
	problems   sharedProblems
	lastStatus atomic.Pointer[sharedStatus]
}

// New returns the handlers of a node. It registers the metrics that are read from the node's state, and has the node
// answer the other members' requests for debug reports, for its load and for its failed deliveries.
func New(
	cfg Config, node service.Node, front *web.Front, hub *watch.Hub, svc *service.Service, m *metrics.Set,
) *Handlers {
	s := &Handlers{
		Sender: newSender(&cfg, node.ID()),
		cfg:    cfg, node: node, front: front, hub: hub, svc: svc, metrics: m,
		Backups: make(chan struct{}, MaxBackups), Recorder: make(chan struct{}, 1),
		gathered: gatheredCharts{turn: make(chan struct{}, 1)},
		problems: sharedProblems{turn: make(chan struct{}, 1)},
	}
	m.Registry.MustRegister(buildInfo(cfg.Version), shareCollector{node, svc.ChecksTokens()}, webhookCollector{node},
		statusCollector{node}, lastingCollector{node}, tenantCollector{node, svc.Tenants}, svc.Grants.Gauge())
	m.Chart.Add(metrics.NewReading(time.UnixMilli(cfg.Wall())))
	node.ServeDebugReports(s.debugReport)
	if node, ok := node.(loadExchange); ok {
		node.ServeLoad(s.LoadReport)
	}
	if node, ok := node.(failureExchange); ok {
		node.ServeDeliveries(s.failureReport)
	}
	return s
}
