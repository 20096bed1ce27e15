package autotls

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// Successful orders are tested against Pebble, in the production tests of the command. These tests cover the failures
// that Pebble cannot produce.

const domain = "rooms.example.com"

// refusingCA returns the configuration for a CA on loopback that refuses every order, and its count of requests.
func refusingCA(t *testing.T, status int, problem string) (Config, *httptest.Server, *atomic.Int32) {
	requests := new(atomic.Int32)
	ca := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		w.Header().Set("Replay-Nonce", "nonce")
		switch r.URL.Path {
		case "/dir":
			fmt.Fprintf(w, `{"newNonce":"%s/nonce","newAccount":"%[1]s/account","newOrder":"%[1]s/order",`+
				`"renewalInfo":"%[1]s/ari"}`,
				"https://"+r.Host)
		case "/account":
			w.Header().Set("Location", "https://"+r.Host+"/account/1")
			w.WriteHeader(http.StatusCreated)
			fmt.Fprint(w, `{"status":"valid"}`)
		case "/order":
			w.Header().Set("Retry-After", "7200")
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"type":"urn:ietf:params:acme:error:%s","detail":"not\nnow"}`, problem)
		}
	}))
	t.Cleanup(ca.Close)
	directory, err := ParseURL(ca.URL + "/dir")
	if err != nil {
		t.Fatal(err)
	}
	return Config{
		Domain: domain, URL: directory, Dir: t.TempDir(), HTTP: ca.Client(), Log: slog.New(slog.DiscardHandler),
	}, ca, requests
}

// firstProblem starts a manager as a node does, and stops it at its first report.
func firstProblem(t *testing.T, cfg Config) (m *Manager, problem string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cfg.Report = func(p string) { problem = p; cancel() }
	m, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	m.Run(ctx)
	return m, problem
}

func TestManager_explains_each_failure_in_one_sentence(t *testing.T) {
	for name, c := range map[string]struct {
		status        int
		problem, want string
	}{
		"rate limit":  {429, "rateLimited", `rate limit is reached \(not now\): wait for the next attempt at`},
		"bad name":    {400, "rejectedIdentifier", `does not issue certificates for this name.*: check --acme-domain`},
		"outage":      {503, "serverInternal", `is unreachable.*: check --acme-url`},
		"unreachable": {0, "", `is unreachable.*refused.*: check --acme-url`},
		"untrusted":   {0, "", `does not trust.*--acme-ca`},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, ca, _ := refusingCA(t, c.status, c.problem)
			switch name {
			case "unreachable":
				ca.Close()
			case "untrusted":
				cfg.HTTP = &http.Client{Transport: &http.Transport{}}
			}
			m, got := firstProblem(t, cfg)
			if !regexp.MustCompile("^there is no certificate for "+domain+", because .*"+c.want).MatchString(got) ||
				strings.Contains(got, "\n") || !m.Failing() {
				t.Errorf("got %q, want %s", got, c.want)
			}
		})
	}
}

func TestManager_a_restart_respects_a_rate_limit(t *testing.T) {
	cfg, _, requests := refusingCA(t, 429, "rateLimited")
	m, _ := firstProblem(t, cfg)
	if wait := time.Until(m.storedRateLimit()); wait < 90*time.Minute {
		t.Errorf("the next attempt is in %v, want the two hours of Retry-After", wait)
	}
	before := requests.Load()
	if _, got := firstProblem(t, cfg); !strings.Contains(got, "rate limit") || requests.Load() != before {
		t.Errorf("got %q after %d further requests, want the rate limit and none", got, requests.Load()-before)
	}
}

func TestManager_a_failed_renewal_is_reported_while_the_old_certificate_still_serves(t *testing.T) {
	cfg, _, _ := refusingCA(t, 503, "serverInternal")
	m, _ := firstProblem(t, cfg)
	key, text, _ := newKey()
	old := &x509.Certificate{
		DNSNames: []string{domain}, NotBefore: time.Now().AddDate(0, 0, -61), NotAfter: time.Now().AddDate(0, 0, 29),
	}
	der, err := x509.CreateCertificate(rand.Reader, old, old, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	if err := os.WriteFile(m.file(".pem"), text, 0o600); err != nil {
		t.Fatal(err)
	}
	m, got := firstProblem(t, cfg)
	if want := "valid until " + formatTime(old.NotAfter) + ", was not renewed"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	var server tls.Config
	m.Configure(&server)
	if _, err := server.GetCertificate(&tls.ClientHelloInfo{ServerName: domain}); err != nil {
		t.Errorf("the old certificate is no longer served: %v", err)
	}
}

func TestParseDomain(t *testing.T) {
	if got, err := ParseDomain(" Rooms.Example.com. "); got != domain || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	for text, want := range map[string]string{
		"https://" + domain: "without https://", domain + ":443": "a port", "192.0.2.1": "IP address",
		"localhost": "fully qualified", "*.example.com": "wildcards", "räume.example.com": "Punycode",
		"../a.b": "a path",
	} {
		if _, err := ParseDomain(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}
