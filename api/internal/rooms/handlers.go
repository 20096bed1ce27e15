// Package rooms has the HTTP routes that apps use: rooms, stores, keys, transactions, locks, peers, messages, history,
// Server-Sent Events, and LiveKit's webhook.
//
// A handler takes the parts of its request, makes a command or a read of them, and encodes the result. It must never
// hold a rule of the domain, which are in package fsm, or decide who calls, which package service does. Package api
// routes to it. It owns no goroutine.
package rooms

import (
	"time"

	"conclave/api/internal/limit"
	"conclave/api/internal/metrics"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/watch"
	"conclave/api/internal/web"
)

// Config has the settings of Handlers. api.Config documents them.
type Config struct {
	Admin, NoClientJS bool
	Clock             func() time.Duration // monotonic
	Wall              func() int64         // Unix ms
}

// Handlers has one method for each route. They may be called from any goroutine.
type Handlers struct {
	cfg      Config
	node     service.Node
	front    *web.Front
	hub      *watch.Hub
	svc      *service.Service
	limits   *limit.Limits
	metrics  *metrics.Set
	rankings rankings
}

// New returns the handlers of a node.
func New(
	cfg Config, node service.Node, front *web.Front, hub *watch.Hub, svc *service.Service, limits *limit.Limits,
	m *metrics.Set,
) *Handlers {
	if node, ok := node.(refusalExchange); ok {
		node.ServeRefusals(func(room string) []byte { return protocol.Marshal(svc.Recent.Refusals(room)) })
	}
	return &Handlers{cfg: cfg, node: node, front: front, hub: hub, svc: svc, limits: limits, metrics: m}
}
