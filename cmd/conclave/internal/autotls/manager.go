// Package autotls obtains and renews the certificate of one host name from a certificate authority (CA) that speaks
// ACME (RFC 8555). It proves control of the name on the node's own TLS port (TLS-ALPN-01, RFC 8737). HTTP-01 would need
// a second port, and DNS-01 the credentials of a DNS provider. Each node has its own name and key, so no certificate
// enters the log.
//
// It guarantees that a restart orders no certificate while the stored one is fresh, and none before a rate limit has
// ended. It must never delay a handshake, or send a private key anywhere. Package node calls it, and runs Run in a
// goroutine; the package owns none.
package autotls

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/acme"

	"conclave/cmd/conclave/internal/cli"
)

// Config configures a Manager.
type Config struct {
	Domain string       // as ParseDomain returns it
	URL    *url.URL     // of the CA's ACME directory
	Email  string       // optional contact for the CA
	Dir    string       // keeps the account key and the certificate
	HTTP   *http.Client // reaches the CA
	Log    *slog.Logger
	// Binding ties the ACME account to an account at the CA, which some CAs require. It may be nil.
	Binding *acme.ExternalAccountBinding
	// Report receives a sentence with the cause and the next step after a failed attempt, and "" after a success.
	Report func(problem string)
}

// Manager holds the certificate of one host name. Its methods may be called from any goroutine.
type Manager struct {
	cfg       Config
	dir       string // of this CA, so that a change of CA leads to a new certificate
	current   atomic.Pointer[tls.Certificate]
	challenge atomic.Pointer[tls.Certificate] // while the CA validates the name
	failing   atomic.Bool

	// Only Run uses these.
	unsaved   []byte    // the current certificate, if it could not be stored
	suggested time.Time // when the CA wants it renewed; zero if it has not said
}

// Open loads the stored certificate, if there is one. It does not contact the CA.
func Open(cfg Config) (*Manager, error) {
	name := strings.NewReplacer(":", "_", "/", "_", `\`, "_").Replace(cfg.URL.Host + cfg.URL.Path)
	m := &Manager{cfg: cfg, dir: filepath.Join(cfg.Dir, name)}
	text, err := os.ReadFile(m.file(".pem"))
	if errors.Is(err, fs.ErrNotExist) {
		return m, nil
	} else if err != nil {
		return nil, err
	}
	if err := m.use(text); err != nil {
		cfg.Log.Warn("the stored certificate is unusable, and will be replaced", "file", m.file(".pem"), "error", err)
	}
	return m, nil
}

func (m *Manager) file(ext string) string { return filepath.Join(m.dir, m.cfg.Domain+ext) }

// use serves a certificate chain and its key, in PEM.
func (m *Manager) use(text []byte) error {
	pair, err := tls.X509KeyPair(text, text)
	if err != nil {
		return err
	}
	if err := pair.Leaf.VerifyHostname(m.cfg.Domain); err != nil {
		return err
	}
	m.current.Store(&pair)
	return nil
}

// Expires returns when the certificate expires, or the start of Unix time if there is none yet.
func (m *Manager) Expires() time.Time {
	if c := m.current.Load(); c != nil {
		return c.Leaf.NotAfter
	}
	return time.Unix(0, 0)
}

// Failing reports whether the last attempt to obtain a certificate has failed.
func (m *Manager) Failing() bool { return m.failing.Load() }

// Configure makes a server present the certificate, and answer the CA's challenges. If the server already has a
// certificate, that one remains for other host names, and for as long as there is no valid one from the CA. Operators
// can thus ask the node what is wrong.
func (m *Manager) Configure(server *tls.Config) {
	fallback := server.GetCertificate
	server.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		c := m.current.Load()
		switch {
		case fallback != nil && (!strings.EqualFold(hello.ServerName, m.cfg.Domain) || time.Now().After(m.Expires())):
			return fallback(hello)
		case c == nil:
			return nil, fmt.Errorf("there is no certificate for %s yet", m.cfg.Domain)
		}
		return c, nil
	}
	server.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		c := m.challenge.Load()
		if c == nil || !slices.Equal(hello.SupportedProtos, []string{acme.ALPNProto}) {
			return nil, nil // an ordinary client
		}
		return &tls.Config{
			MinVersion: tls.VersionTLS12, NextProtos: []string{acme.ALPNProto}, Certificates: []tls.Certificate{*c},
		}, nil
	}
}

// The pause after a failed attempt doubles. Let's Encrypt allows five failed validations of a name in an hour.
const (
	firstPause   = 2 * time.Minute
	longestPause = time.Hour
	orderTimeout = 3 * time.Minute
)

// Run obtains a certificate whenever one is due, until ctx ends. The server must already accept connections.
func (m *Manager) Run(ctx context.Context) {
	notBefore := m.storedRateLimit()
	if time.Now().Before(notBefore) {
		m.fail(m.rateLimited(notBefore, ""))
	}
	for pause := firstPause; m.awaitRenewal(ctx, notBefore); {
		err := m.renew(ctx)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			m.cfg.Log.Info("obtained a certificate", "domain", m.cfg.Domain, "expires", m.Expires())
			m.store()
			// A wrong clock, or the CA's suggestion, can make every new certificate look due.
			pause, notBefore = firstPause, time.Now().Add(min(longestPause, time.Until(m.Expires()).Abs()/3))
		default:
			notBefore, pause = time.Now().Add(pause), min(2*pause, longestPause)
			if until, limited := rateLimitEnd(err); limited {
				notBefore = until
				m.storeRateLimit(until)
			}
			m.fail(m.explain(err, notBefore))
		}
	}
}

// storeAgainAfter is the pause after a certificate could not be stored.
var storeAgainAfter = time.Minute

// awaitRenewal reports false if ctx ends before a certificate is due. Meanwhile it asks the CA when that is, and tries
// again to store the current one.
func (m *Manager) awaitRenewal(ctx context.Context, notBefore time.Time) bool {
	next := func() time.Time { return slices.MaxFunc([]time.Time{m.due(), notBefore}, time.Time.Compare) }
	for ask := time.Now(); ctx.Err() == nil && time.Now().Before(next()); {
		if !time.Now().Before(ask) {
			ask = time.Now().Add(m.askForWindow(ctx))
		}
		wake := []time.Time{ask, next()}
		if m.unsaved != nil {
			wake = append(wake, time.Now().Add(storeAgainAfter))
		}
		if sleepUntil(ctx, slices.MinFunc(wake, time.Time.Compare)) && m.unsaved != nil {
			m.store()
		}
	}
	return ctx.Err() == nil
}

// store writes the certificate that is not on the disk yet.
func (m *Manager) store() {
	err := os.MkdirAll(m.dir, 0o700)
	if err == nil {
		err = cli.WriteSecret(m.file(".pem"), m.unsaved)
	}
	if m.failing.Store(err != nil); err != nil {
		if ofFile, ok := errors.AsType[*fs.PathError](err); ok {
			err = ofFile.Err // the name of the temporary file differs each time
		}
		m.cfg.Report(fmt.Sprintf("the certificate for %s is in use, but cannot be stored (%v), so a restart would order "+
			"another: make %s writable, or free up space", m.cfg.Domain, err, m.cfg.Dir))
		return
	}
	m.unsaved = nil
	m.cfg.Report("")
}

// due returns when to renew: when the CA suggests, or else with a third of the lifetime left, which is 30 days of 90.
func (m *Manager) due() time.Time {
	c := m.current.Load()
	if c == nil {
		return time.Time{}
	}
	if !m.suggested.IsZero() {
		return m.suggested
	}
	return c.Leaf.NotAfter.Add(-c.Leaf.NotAfter.Sub(c.Leaf.NotBefore) / 3)
}

// sleepUntil reports false if ctx ends first. It checks the wall clock regularly, because timers stand still while a
// machine is suspended.
func sleepUntil(ctx context.Context, t time.Time) bool {
	for t = t.Round(0); ctx.Err() == nil && time.Now().Before(t); {
		select {
		case <-ctx.Done():
		case <-time.After(min(time.Until(t), 10*time.Minute)):
		}
	}
	return ctx.Err() == nil
}

func (m *Manager) fail(why string) {
	m.failing.Store(true)
	if m.current.Load() == nil {
		m.cfg.Report(fmt.Sprintf("there is no certificate for %s, because %s", m.cfg.Domain, why))
		return
	}
	m.cfg.Report(fmt.Sprintf("the certificate for %s, valid until %s, was not renewed, because %s", m.cfg.Domain,
		formatTime(m.Expires()), why))
}
