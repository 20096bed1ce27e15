// Package limit decides how much of a node one address or caller may use: connections, CPU time, memory of requests and
// responses, and the rates of reads and writes. It also has the listener with its TLS, and finds a client's address
// behind proxies.
//
// It guarantees that no single client can take all of a resource, and that its own tables are bounded. It must never
// look at what a request means: the packages above it say what to charge. It owns no goroutine, but two timers:
// one measures whether the node is saturated, and one adjusts the listener while the node sheds load.
package limit

import (
	"crypto/tls"
	"net/netip"
	"runtime"
	"time"

	"conclave/api/internal/metrics"
	"conclave/api/internal/protocol"
)

// Config has the settings of Limits. api.Config documents them; here none is zero for a default.
type Config struct {
	MaxConnections, AddressShare int
	RequestBytes, BytesOutPerS   int
	TrustedProxies               []netip.Prefix
	TLS                          *tls.Config
	PlainToo                     bool
	Pace                         protocol.Pace
	Clock                        func() time.Duration // monotonic
}

// Limits has what the clients of one node use. Its methods may be called from any goroutine.
type Limits struct {
	Meter     *Meter
	Throttle  *Throttle
	Turnstile Turnstile
	Hellos    *SlowHellos
	Conns     *Places
	Requests  *Budget // memory of requests under way
	Answers   *Budget // memory of answers that clients are reading

	// OnDropped, unless it is nil, is called when the entrance drops connections. Set it before the node listens.
	OnDropped func(time.Time)

	cfg       Config
	metrics   *metrics.Set
	accounts  *accounts
	readQuota Quota
	Parsing   chan struct{} // holds one for each large text that is parsed

	overload      overload // by connections
	refusedWrites overload
	givingWay     chan struct{} // holds one for each caller of GiveWay that is yielding
}

// New returns limits of which nothing is used yet.
func New(cfg Config, m *metrics.Set) *Limits {
	accounts := newAccounts()
	l := &Limits{
		Meter:     NewMeter(cfg.Clock, m.Refused),
		Throttle:  newThrottle(MonotonicClock(), cfg.AddressShare, m.ClientSeconds),
		Requests:  newBudget(accounts, requestMemory, "request_bytes", cfg.RequestBytes),
		Answers:   newBudget(accounts, answerMemory, "answer_bytes", cfg.RequestBytes),
		cfg:       cfg,
		metrics:   m,
		accounts:  accounts,
		readQuota: Quota{PerS: cfg.BytesOutPerS, Burst: burstBytesOutFor * cfg.BytesOutPerS},
		givingWay: make(chan struct{}, givingWay*runtime.GOMAXPROCS(0)),
		Parsing:   make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)),
	}
	m.Refused.WithLabelValues(countOverload) // so that the metric exists from the start, at 0
	l.Turnstile = newTurnstile(l.Throttle)
	l.Hellos = newSlowHellos(cfg.AddressShare)
	l.Conns = l.NewPlaces(httpConns, "http", cfg.MaxConnections, cfg.AddressShare)
	return l
}
