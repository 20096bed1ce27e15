// Package web is one HTTP request: the middleware that every route has, its input, its sender, and its response or
// problem document. It also has the way of a command and of a read from a handler to the node.
//
// It guarantees that a body is bounded before it is read, and that a request is checked in the protocol's order: form,
// rights, state. It must never keep a *gin.Context beyond its handler, because gin reuses them. Packages rooms, admin
// and socket call it. Its only goroutines and coroutines serve the parts of a batch, which waits for them. Close stops
// the idle ones.
package web

import (
	"conclave/api/internal/limit"
	"conclave/api/internal/metrics"
	"conclave/api/internal/service"
)

// Config has the settings of a Front. api.Config documents them; here Exposed must not be nil.
type Config struct {
	Origins, Hosts []string
	Dev            bool
	MonitorSecrets []string
	Exposed        func() string
	Tracer         service.Tracer
	MetersBackends bool // the rate limit for reads also applies to backends
}

// Front serves the HTTP requests of one node. Its methods may be called from any goroutine.
type Front struct {
	cfg     Config
	node    service.Node
	svc     *service.Service
	limits  *limit.Limits
	metrics *metrics.Set
	hosts   hostSet // names of this server that clients on this machine may use
	runners runnerPool
}

// New returns the front of a node.
func New(cfg Config, node service.Node, svc *service.Service, limits *limit.Limits, m *metrics.Set) *Front {
	return &Front{cfg: cfg, node: node, svc: svc, limits: limits, metrics: m, hosts: newHostSet(&cfg)}
}

// Close stops the coroutines that wait for the next batch. Requests are still served.
func (s *Front) Close() { s.runners.close() }
