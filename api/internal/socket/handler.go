// Package socket is one WebSocket, from the upgrade to the close: the hello, the verbs, their responses, and the frames
// of its watch.
//
// It guarantees that each request is answered once, that the writes of a connection keep their order, and that its
// reads see its earlier writes. No socket may wait for another one. Package api routes to it. Each socket owns its
// reader's goroutine and those that it starts, and waits for them before it leaves the hub. A command's result may
// arrive later, and nobody waits for a goroutine that its callback starts then.
package socket

import (
	"time"

	"conclave/api/internal/limit"
	"conclave/api/internal/metrics"
	"conclave/api/internal/service"
	"conclave/api/internal/watch"
	"conclave/api/internal/web"
)

// Config has the settings of a Handler.
type Config struct {
	Tracer service.Tracer       // nil records nothing
	Clock  func() time.Duration // monotonic

	MetersBackends bool // the rate limit for reads also applies to backends
}

// Handler serves the WebSockets of one node. Its methods may be called from any goroutine.
type Handler struct {
	cfg     Config
	node    service.Node
	front   *web.Front
	hub     *watch.Hub
	svc     *service.Service
	limits  *limit.Limits
	metrics *metrics.Set
	writers shifts
}

// New returns the handler of a node.
func New(
	cfg Config, node service.Node, front *web.Front, hub *watch.Hub, svc *service.Service, limits *limit.Limits,
	m *metrics.Set,
) *Handler {
	return &Handler{cfg: cfg, node: node, front: front, hub: hub, svc: svc, limits: limits, metrics: m}
}
