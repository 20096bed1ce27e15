package api

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
)

// Config configures a Server. With the zero value every caller has every right, and sessions get the
// standard profile.
type Config struct {
	// Version of the program, for GET /v1.
	Version string
	// Auth checks tokens; nil gives every caller every right.
	Auth Authenticator
	// NeedsPolicy refuses users with unavailable while no policy is set for their room, so that the default policy
	// never applies to them. Operators and backends are served.
	NeedsPolicy bool
	// WebhookSecret returns the secret of a key that signs webhooks; nil if the node has no keys file.
	WebhookSecret func(key string) ([]byte, error)
	// WebhookTransport sends the requests of webhooks; nil means webhook.NewTransport.
	WebhookTransport http.RoundTripper
	// URL is where clients reach this server, such as https://n1.internal:7400. Receivers of webhooks are told so.
	URL string
	// MonitorSecrets are bearer tokens that read the metrics, the status, the charts and the reasons of /readyz.
	MonitorSecrets []string
	// Exposed says why the server must serve no clients just now, or "": see cluster.Node.Exposed. nil means never.
	Exposed func() string
	// NotReady returns further reasons for which /readyz fails, besides the node's own. nil means none.
	NotReady func() []string
	// Origins are the web origins whose pages may call, "*" for all. Pages from this server itself may always call.
	// Dev also allows pages from localhost, at any port.
	Origins []string
	Dev     bool
	// Manual is served below /docs/, with that prefix removed from the paths. nil serves no manual.
	Manual http.Handler
	// NoClientJS switches GET /sdk/client.js off.
	NoClientJS bool
	// Hosts are further addresses of this server, with or without a port, that clients on this machine may use
	// besides loopback and the hosts of Origins.
	Hosts []string
	// TrustedProxies are the networks of proxies that may say on whose behalf they call; see ClientAddress.
	TrustedProxies []netip.Prefix
	// Profile is the limit profile of sessions that are opened without one; "" means standard. Profiles are the
	// operator's own, which may replace built-in ones.
	Profile  string
	Profiles map[string]Profile
	// TokenWritesPerS and TokenWritesBurst limit the writes of one token's subject in a room through this node; 0
	// means 1,000 and 2,000. If both are 0, the logged writes of backends (the roles server and operator) do not count.
	TokenWritesPerS, TokenWritesBurst int
	// MaxConnections bounds the connections that Listener accepts; 0 means 15,000. MaxSockets bounds those that stay
	// open, WebSocket and events; 0 means two thirds of MaxConnections, which leaves some for other requests.
	MaxConnections, MaxSockets int
	// AddressShare is the percentage of either that one client address may use; 0 means 25. See ClientAddress.
	AddressShare int
	// RequestBytes bounds the memory of requests under way, besides 32 KiB of each connection; 0 means 128 MiB.
	// Answers that are being read may use as much again. One client address may use a quarter of either.
	RequestBytes int
	// BytesOutPerS bounds how many bytes of answers and snapshots one client address may read; 0 means 64 MiB. The
	// bytes of 16 seconds may be read at once.
	// With 0, callers with a backend's token do not count.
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
	// LogRefusals logs the requests that a policy refuses, with the closest rule, at a limited rate.
	LogRefusals bool
	// LogLevel is the level of Logger, which operators can change.
	LogLevel *slog.LevelVar

	clock func() time.Duration // monotonic clock of the rate limits; only tests set it
	wall  func() int64         // likewise, Unix ms for the figures of rooms and the charts
}

// Check returns an error if a Server cannot run with this configuration.
func (cfg Config) Check() error {
	all := protocol.Profiles(cfg.Profiles)
	if _, ok := all[cfg.Profile]; cfg.Profile != "" && !ok {
		return fmt.Errorf("no limit profile is called %q", cfg.Profile)
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if err := protocol.CheckProfile(name, all[name]); err != nil {
			return fmt.Errorf("limit profile %q: %w", name, err)
		}
	}
	for _, n := range []int{cfg.TokenWritesPerS, cfg.TokenWritesBurst} {
		if n < 0 || n > limit.MaxTokenWrites {
			return fmt.Errorf("writes of a token: %d is outside the range from 0 to %d", n, limit.MaxTokenWrites)
		}
	}
	return nil
}

// withDefaults returns the configuration with the default in place of each zero.
func (cfg Config) withDefaults() Config {
	cfg.Profile = cmp.Or(cfg.Profile, protocol.StandardProfile)
	cfg.MaxConnections = cmp.Or(cfg.MaxConnections, 15_000)
	cfg.MaxSockets = cmp.Or(cfg.MaxSockets, cfg.MaxConnections*2/3)
	cfg.AddressShare = cmp.Or(cfg.AddressShare, 25)
	cfg.RequestBytes = cmp.Or(cfg.RequestBytes, 128<<20)
	cfg.BytesOutPerS = cmp.Or(cfg.BytesOutPerS, limit.DefaultBytesOut)
	cfg.Backlog = cmp.Or(cfg.Backlog, 1<<20)
	cfg.Pace = protocol.PaceWithDefaults(cfg.Pace)
	if cfg.clock == nil {
		cfg.clock = limit.MonotonicClock()
	}
	if cfg.wall == nil {
		cfg.wall = protocol.WallNow
	}
	if cfg.Exposed == nil {
		cfg.Exposed = func() string { return "" }
	}
	if cfg.LogLevel == nil {
		cfg.LogLevel = new(slog.LevelVar)
	}
	cfg.TokenWritesPerS = cmp.Or(cfg.TokenWritesPerS, limit.DefaultTokenPerS)
	cfg.TokenWritesBurst = cmp.Or(cfg.TokenWritesBurst, limit.DefaultTokenBurst)
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	return cfg
}

// IsMonitor reports whether a request has one of the MonitorSecrets. They are settings and not a role, because an app's
// key could sign a role.
func (cfg *Config) IsMonitor(r *http.Request) bool {
	return service.Bearer(r.Header).IsOneOf(cfg.MonitorSecrets)
}
