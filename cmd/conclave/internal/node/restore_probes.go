package node

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"conclave/access"
	"conclave/access/token"
	"conclave/api"
	"conclave/client/wire"
)

// restoreProbes answers probes while a node restores a backup and does not run yet. /livez is 200, and everything else
// 503 with what the node waits for.
type restoreProbes struct {
	verifier *token.Verifier // nil if callers need no tokens
	config   api.Config      // has the secrets for monitoring
	reason   atomic.Pointer[string]
	servers  []*http.Server
}

// answerProbes listens on the ports for clients and operators until close is called.
func (o *serveOptions) answerProbes(
	ctx context.Context, c certificates, logger *slog.Logger,
) (p *restoreProbes, err error) {
	p = &restoreProbes{config: api.Config{MonitorSecrets: o.monitorSecrets}}
	p.waitFor("--restore reads the backup")
	defer func() {
		if err != nil {
			p.close()
		}
	}()
	if p.verifier, err = o.verifier(logger); err != nil {
		return nil, err
	}
	var config api.Config
	c.forClients(&o.tls, &config)
	for _, addr := range []string{o.http, o.admin} {
		if addr == "" {
			continue
		}
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", addr)
		if err != nil {
			return nil, err
		}
		if config.TLS != nil && (addr == o.http || !loopback(addr)) {
			l = tls.NewListener(l, config.TLS)
		}
		s := &http.Server{
			Handler:     p.handler(addr == o.admin),
			ReadTimeout: 10 * time.Second, WriteTimeout: 10 * time.Second, MaxHeaderBytes: 8 << 10,
			ErrorLog: slog.NewLogLogger(logger.Handler(), slog.LevelDebug),
		}
		p.servers = append(p.servers, s)
		go func() {
			if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
				logger.Warn("serve probes", "error", err)
			}
		}()
	}
	return p, nil
}

func (p *restoreProbes) close() {
	for _, s := range p.servers {
		s.Close()
	}
	if p.verifier != nil {
		p.verifier.Close()
	}
}

// waitFor sets the reason that /readyz gives.
func (p *restoreProbes) waitFor(reason string) { p.reason.Store(&reason) }

// waitLongFor also tells systemd, because systemctl would otherwise hang without a word. It reports a new reason.
func (p *restoreProbes) waitLongFor(reason string) bool {
	reason = strings.ReplaceAll(reason, "\n", "; ")
	systemd("READY=1\nSTATUS=not ready: " + reason)
	return *p.reason.Swap(&reason) != reason
}

// handler serves a port. At that for operators, callers on this machine need no token.
func (p *restoreProbes) handler(admin bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		p.answer(w, r, admin && loopback(r.RemoteAddr) && loopback(r.Host))
	}
}

func (p *restoreProbes) answer(w http.ResponseWriter, r *http.Request, local bool) {
	w.Header().Set("Content-Type", "application/json")
	if r.URL.Path == "/livez" {
		_ = json.NewEncoder(w).Encode(map[string]bool{"live": true}) // the client may be gone
		return
	}
	answer := wire.Ready{Reasons: []string{}}
	if local || p.mayHear(r) {
		answer.Reasons = []string{*p.reason.Load()}
	}
	isAPI := strings.HasPrefix(r.URL.Path, "/v1")
	if isAPI {
		w.Header().Set("Content-Type", "application/problem+json")
	}
	w.Header().Set("Retry-After", "1")
	w.WriteHeader(http.StatusServiceUnavailable)
	if isAPI { // so that cluster status shows the reason
		why := strings.Join(append([]string{"the node has not started yet"}, answer.Reasons...), ": ")
		_ = json.NewEncoder(w).Encode(wire.Problem{
			Type: "about:blank", Title: "Service Unavailable", Status: http.StatusServiceUnavailable,
			Detail: why, Code: wire.Unavailable, Retry: wire.Codes[wire.Unavailable].Retry,
		})
		return
	}
	_ = json.NewEncoder(w).Encode(answer)
}

// mayHear reports whether the caller is an operator, as far as that is known without the state of the cluster.
func (p *restoreProbes) mayHear(r *http.Request) bool {
	if p.verifier == nil || p.config.IsMonitor(r) {
		return true
	}
	scheme, text, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	id, err := p.verifier.Verify(r.Context(), strings.TrimSpace(text))
	return strings.EqualFold(scheme, "bearer") && err == nil && id.Who.Role == access.Operator
}
