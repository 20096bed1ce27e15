package autotls

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"

	"golang.org/x/crypto/acme"

	"conclave/cmd/conclave/internal/cli"
)

// LetsEncrypt is the ACME directory of the default CA.
const LetsEncrypt = acme.LetsEncryptURL

var domainForm = regexp.MustCompile(`^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)+[a-z]([a-z0-9-]{0,61}[a-z0-9])?$`)

// ParseDomain returns a host name in its normal form, or says why no CA would issue a certificate for it.
func ParseDomain(text string) (string, error) {
	domain := strings.TrimSuffix(strings.ToLower(strings.TrimSpace(text)), ".")
	_, notAddress := netip.ParseAddr(domain)
	switch {
	case notAddress == nil:
		return "", fmt.Errorf("%q is an IP address: create a DNS record for it, and pass that name", text)
	case strings.ContainsAny(domain, ":/"):
		return "", errors.New("want only a host name such as rooms.example.com, without https://, a port or a path")
	case len(domain) > 240 || !domainForm.MatchString(domain): // it is also a file name
		return "", fmt.Errorf("%q is not a fully qualified host name: write it like rooms.example.com, without "+
			"wildcards, and in Punycode (xn--) if it is not ASCII", text)
	}
	return domain, nil
}

// ParseURL checks the address of an ACME directory.
func ParseURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "https" || u.Host == "" {
		return nil, errors.New("want the https:// URL of the certificate authority's ACME directory")
	}
	return u, nil
}

// explain returns the cause of a failed attempt and the next step, as the end of a sentence.
func (m *Manager) explain(err error, next time.Time) string {
	if failed, ok := errors.AsType[*acme.AuthorizationError](err); ok && len(failed.Errors) > 0 {
		err = failed.Errors[0]
	}
	kind, detail := "", err.Error()
	problem, fromCA := errors.AsType[*acme.Error](err)
	if fromCA {
		kind, detail = problem.ProblemType[strings.LastIndex(problem.ProblemType, ":")+1:], problem.Detail
	}
	detail = shorten(detail)
	_, limited := rateLimitEnd(err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, ofNetwork := errors.AsType[*url.Error](err)
	_, ofDisk := errors.AsType[*fs.PathError](err)
	cause, step := "the certificate authority refused the order", "check --acme-url and --acme-email"
	switch {
	case isPaused(err):
		cause, step = "the certificate authority has paused this name after too many failures",
			"fix the name's DNS records and port 443, and open the link"
	case kind == "externalAccountRequired":
		step = "put the key id and the HMAC key from your account there into a file, and name it in --acme-eab-file"
	case limited:
		return m.rateLimited(next, " ("+detail+")")
	case kind == "rejectedIdentifier", kind == "caa":
		cause, step = "the certificate authority does not issue certificates for this name",
			"check --acme-domain and the domain's CAA records"
	case kind == "dns", kind == "connection", kind == "tls", kind == "unauthorized", kind == "incorrectResponse":
		cause, step = "the certificate authority did not reach this node under that name",
			"point the name's DNS records at this machine, and open port 443 with no proxy in between"
	case untrusted:
		cause, step = "this machine does not trust the certificate authority at "+m.cfg.URL.Host,
			"install the package ca-certificates, or pass the authority's root certificate in --acme-ca"
	case ofNetwork, errors.Is(err, context.DeadlineExceeded), fromCA && problem.StatusCode >= 500:
		cause, step = "the certificate authority at "+m.cfg.URL.Host+" is unreachable",
			"check --acme-url, and that this machine can make outgoing HTTPS connections"
	case ofDisk:
		cause, step = "the node cannot use "+m.cfg.Dir, "make that directory writable, or change --acme-dir"
	}
	return fmt.Sprintf("%s (%s): %s, then restart the node or wait for its next attempt at %s", cause, detail, step,
		formatTime(next))
}

// shorten bounds a message of the CA, but keeps its links whole: one may be the only way to end a pause.
func shorten(detail string) string {
	var kept []string
	text, links := 0, 0
	for word := range strings.FieldsSeq(cli.Printable(strings.Join(strings.Fields(detail), " "))) {
		if strings.Contains(word, "https://") && links+len(word) <= 3000 {
			links += len(word)
			kept = append(kept, word)
		} else if text += len(word) + 1; text <= 300 {
			kept = append(kept, word)
		}
	}
	if len(kept) > 0 && strings.HasPrefix(kept[len(kept)-1], "https://") {
		kept = append(kept, "") // so that no terminal takes the bracket after it for a part of the link
	}
	return strings.Join(kept, " ")
}

// isPaused reports whether Let's Encrypt refuses the name until somebody opens a link. It calls that a rate limit, but
// waiting does not end it, and a restart should try again at once.
func isPaused(err error) bool {
	problem, ok := errors.AsType[*acme.Error](err)
	return ok && strings.Contains(problem.Detail, "/unpause")
}

func (m *Manager) rateLimited(until time.Time, detail string) string {
	return fmt.Sprintf("the certificate authority's rate limit is reached%s: wait for the next attempt at %s, or name "+
		"another authority in --acme-url", detail, formatTime(until))
}

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

// longestRateLimit bounds how long a Retry-After header can put off a renewal.
const longestRateLimit = 24 * time.Hour

// rateLimitEnd reports whether the CA has refused because of a rate limit, and when to try again.
func rateLimitEnd(err error) (until time.Time, limited bool) {
	problem, ok := errors.AsType[*acme.Error](err)
	if !ok || isPaused(err) {
		return until, false
	}
	wait, limited := acme.RateLimit(problem)
	if wait <= 0 {
		wait = longestPause
	}
	return time.Now().Add(min(wait, longestRateLimit)), limited || problem.StatusCode == http.StatusTooManyRequests
}

// storeRateLimit keeps the end of a rate limit, so that a node in a restart loop does not prolong it.
func (m *Manager) storeRateLimit(until time.Time) {
	if err := cli.WriteSecret(m.file(".retry"), []byte(until.Format(time.RFC3339))); err != nil {
		m.cfg.Log.Warn("store the end of the rate limit", "error", err)
	}
}

// storedRateLimit returns the zero time if no rate limit is stored.
func (m *Manager) storedRateLimit() time.Time {
	text, _ := os.ReadFile(m.file(".retry"))
	until, _ := time.Parse(time.RFC3339, string(text))
	if time.Until(until) > longestRateLimit { // the clock was wrong
		return time.Time{}
	}
	return until
}

// ParseBinding reads an external account binding: the key id, and the HMAC key in base64url, as CAs show them.
func ParseBinding(text []byte) (*acme.ExternalAccountBinding, error) {
	if fields := strings.Fields(string(text)); len(fields) == 2 {
		standard := strings.NewReplacer("+", "-", "/", "_", "=", "").Replace(fields[1])
		if key, err := base64.RawURLEncoding.DecodeString(standard); err == nil {
			return &acme.ExternalAccountBinding{KID: fields[0], Key: key}, nil
		}
	}
	return nil, errors.New("want two lines: the key id, and the HMAC key in base64url")
}
