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
	"sync"
	"sync/atomic"
	"time"

	"conclave/access"
	"conclave/access/token"
	"conclave/api"
	"conclave/client/wire"
)

// restoreProbes answers probes while a node restores a backup and does not run yet. /livez is 200, and everything else
// 503 with what the node waits for. A nil value may be released, lent ports and closed.
type restoreProbes struct {
	verifier *token.Verifier // nil if callers need no tokens
	config   api.Config      // has the secrets for monitoring
	reason   atomic.Pointer[string]
	logger   *slog.Logger

	servers     []*http.Server
	serving     sync.WaitGroup
	lent        []*net.TCPListener // see borrow
	stopSystemd func()
	closing     sync.Once
}

// answerProbes listens on the ports for clients and operators until close is called.
func (o *serveOptions) answerProbes(
	ctx context.Context, c certificates, logger *slog.Logger,
) (p *restoreProbes, err error) {
	p = &restoreProbes{config: api.Config{MonitorSecrets: o.monitorSecrets}, logger: logger}
	p.waitFor("--restore reads the backup")
	p.stopSystemd = InBackground(p.keepSystemdWaiting)
	defer func(started *restoreProbes) {
		if err != nil {
			started.close()
		}
	}(p)
	if p.verifier, err = o.verifier(logger); err != nil {
		return nil, err
	}
	var config api.Config
	c.forClients(&o.tls, &config)
	p.config.TLS = config.TLS
	for _, addr := range []string{o.http, o.admin} {
		if addr == "" {
			continue
		}
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", addr)
		if err != nil {
			return nil, err
		}
		p.serve(l, addr, addr == o.admin)
	}
	return p, nil
}

func (p *restoreProbes) serve(l net.Listener, addr string, admin bool) {
	if p.config.TLS != nil && (!admin || !loopback(addr)) {
		l = tls.NewListener(l, p.config.TLS)
	}
	s := &http.Server{
		Handler:     http.HandlerFunc(p.answer),
		ReadTimeout: 10 * time.Second, WriteTimeout: 10 * time.Second, MaxHeaderBytes: 8 << 10,
		ErrorLog: slog.NewLogLogger(p.logger.Handler(), slog.LevelDebug),
	}
	p.servers = append(p.servers, s)
	p.serving.Go(func() {
		if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			p.logger.Warn("serve probes", "error", err)
		}
	})
}

// keepSystemdWaiting extends the unit's start timeout, because a download has no limit while it progresses.
func (p *restoreProbes) keepSystemdWaiting(ctx context.Context) {
	for ; ctx.Err() == nil; sleep(ctx, 10*time.Second) {
		systemd("EXTEND_TIMEOUT_USEC=120000000\nSTATUS=not ready: " + *p.reason.Load())
	}
}

// borrow answers probes on the node's own ports while it loads its state. A startup probe has passed by then, so a
// liveness probe would end the process.
func (p *restoreProbes) borrow(own ports, o *serveOptions) {
	if p == nil {
		return
	}
	for l, addr := range map[net.Listener]string{own.http: o.http, own.admin: o.admin} {
		if tcp, ok := l.(*net.TCPListener); ok {
			p.lent = append(p.lent, tcp)
			p.serve(lentListener{tcp}, addr, l == own.admin)
		}
	}
}

// lentListener stays open for its owner.
type lentListener struct{ *net.TCPListener }

func (l lentListener) Close() error { return l.SetDeadline(time.Unix(1, 0)) }

// release frees the ports.
func (p *restoreProbes) release() {
	if p == nil {
		return
	}
	for _, s := range p.servers {
		s.Close()
	}
	p.serving.Wait()
	for _, l := range p.lent {
		_ = l.SetDeadline(time.Time{}) // its owner notices if it is closed
	}
	p.servers, p.lent = nil, nil
}

// close may be called twice.
func (p *restoreProbes) close() {
	if p == nil {
		return
	}
	p.release()
	p.stopSystemd()
	if p.verifier != nil {
		p.closing.Do(p.verifier.Close)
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

func (p *restoreProbes) answer(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	if r.URL.Path == "/livez" {
		_ = json.NewEncoder(w).Encode(map[string]bool{"live": true}) // the client may be gone
		return
	}
	answer := wire.Ready{Reasons: []string{}}
	if p.mayHear(r) {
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
