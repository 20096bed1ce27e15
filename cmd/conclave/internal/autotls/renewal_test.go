package autotls

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/acme"
)

// freshCertificate has 89 of its 90 days left, and the key id and serial number of the example in RFC 9773.
func freshCertificate(t *testing.T) []byte {
	key, text, _ := newKey()
	template := &x509.Certificate{
		DNSNames: []string{domain}, NotBefore: time.Now().AddDate(0, 0, -1), NotAfter: time.Now().AddDate(0, 0, 89),
		SerialNumber:   big.NewInt(0x87654321),
		AuthorityKeyId: []byte("\x69\x88\x5B\x6B\x87\x46\x40\x41\xE1\xB3\x7B\x84\x7B\xA0\xAE\x2C\xDE\x01\xC8\xD4"),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
}

func TestManager_renews_early_if_the_CA_asks_for_it(t *testing.T) {
	cfg, ca, _ := refusingCA(t, 503, "serverInternal")
	m, _ := firstProblem(t, cfg)
	if err := os.WriteFile(m.file(".pem"), freshCertificate(t), 0o600); err != nil {
		t.Fatal(err)
	}
	orders := ca.Config.Handler
	ca.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/ari/aYhba4dGQEHhs3uEe6CuLN4ByNQ.AIdlQyE" {
			orders.ServeHTTP(w, r)
			return
		}
		fmt.Fprint(w, `{"suggestedWindow": {"start": "2020-01-01T00:00:00Z", "end": "2020-01-02T00:00:00Z"}}`)
	})
	if _, got := firstProblem(t, cfg); !strings.Contains(got, "was not renewed") {
		t.Errorf("got %q, want an attempt to renew", got)
	}
}

func TestManager_stores_a_certificate_once_the_disk_allows_it(t *testing.T) {
	storeAgainAfter = time.Millisecond
	defer func() { storeAgainAfter = time.Minute }()
	cfg, _, _ := refusingCA(t, 503, "serverInternal")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var m *Manager
	var reports []string
	cfg.Report = func(problem string) {
		if reports = append(reports, problem); problem == "" {
			cancel()
		} else {
			os.Remove(m.dir)
		}
	}
	m, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	m.unsaved = freshCertificate(t)
	if err := errors.Join(m.use(m.unsaved), os.WriteFile(m.dir, nil, 0o600)); err != nil { // a file is in the way
		t.Fatal(err)
	}
	m.Run(ctx)
	if _, err := os.Stat(m.file(".pem")); err != nil || len(reports) != 2 || !strings.Contains(reports[0], "be stored") {
		t.Errorf("got %v after the reports %q", err, reports)
	}
}

func TestManager_shows_the_whole_link_that_ends_a_pause(t *testing.T) {
	link := "https://portal.example/sfe/v1/unpause?jwt=" + strings.Repeat("x", 900)
	paused := &acme.Error{
		StatusCode: 429, ProblemType: "urn:ietf:params:acme:error:rateLimited",
		Detail: strings.Repeat("Your account is temporarily prevented. ", 10) + "Please visit: " + link,
	}
	_, waits := rateLimitEnd(paused)
	if got := new(Manager).explain(paused, time.Now()); !strings.Contains(got, " "+link+" ") || waits {
		t.Errorf("waits: %v; got %s", waits, got)
	}
}
