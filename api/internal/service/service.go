// Package service is what both transports do with a request: find out who calls, decide whether they may, admit a
// command, take a view for a read, and wait for a lock.
//
// It guarantees that a request has one sender, the Principal, which is determined once from all of its credentials; and
// that no final refusal rests on a view that may be behind. It is the only package under api that can read or verify a
// token. It must never know gin or WebSocket, and it owns no goroutine.
package service

import (
	"log/slog"

	"conclave/api/internal/limit"
	"conclave/api/internal/pacing"
	"conclave/api/internal/protocol"
	"conclave/api/internal/recent"
	"conclave/internal/admission"
)

// Config has the settings of a Service. api.Config documents them; here only Auth may be zero.
type Config struct {
	NodeID         string
	Auth           Authenticator
	NeedsPolicy    bool
	Profile        string
	Profiles       map[string]protocol.Profile // all of them, also the built-in ones
	TokenQuota     limit.Quota
	LimitsBackends bool // TokenQuota also applies to the logged writes of backends
	LogRefusals    bool
	AddressShare   int
	Log            *slog.Logger
	Wall           func() int64 // Unix ms
}

// Service serves the requests of one node. Its methods may be called from any goroutine.
type Service struct {
	Grants     *Grants
	Recent     *recent.Records
	Tenants    *Tenants
	TokenQuota limit.Quota   // of the writes of one token's subject in a room
	Closing    chan struct{} // closed when the server begins to close

	cfg      Config
	node     Node
	limits   *limit.Limits
	backlog  backlog
	gate     *admission.Gate
	pacer    pacing.Pacer
	refusals refusalLog
	log      *slog.Logger
	auth     Authenticator
	profiles map[string]protocol.Profile

	largestValue int // that any of the profiles allows
}

// New returns the service of a node. The caller must pass the node's publications to Grants.Observe,
// Recent.Observe and Tenants.Observer, and run Recent.Run.
func New(cfg Config, node Node, limits *limit.Limits) *Service {
	return &Service{
		Grants: NewGrants(), Recent: recent.New(cfg.NodeID, cfg.Wall), Tenants: newTenants(),
		TokenQuota: cfg.TokenQuota, Closing: make(chan struct{}),
		cfg: cfg, node: node, limits: limits, log: cfg.Log, auth: cfg.Auth, profiles: cfg.Profiles,
		largestValue: largestValue(cfg.Profiles),
		gate:         gateOf(node),
	}
}
