package node

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net/http"
	"net/url"
	"path/filepath"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"golang.org/x/crypto/acme"

	"conclave/api"
	"conclave/cmd/conclave/internal/autotls"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/usertext"
)

// acmeOptions are the flags of serve about a certificate that the node obtains itself.
type acmeOptions struct {
	domain, urlText, email, ca, dir string
	eabFile                         string
	url                             *url.URL // set by check
}

func (o *acmeOptions) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&o.domain, "acme-domain", "", "obtain and renew a certificate for this host `name`, whose port 443 "+
		"must reach --http; this accepts the certificate authority's terms of service")
	f.StringVar(&o.urlText, "acme-url", autotls.LetsEncrypt, "the `URL` of the certificate authority's ACME directory")
	f.StringVar(&o.email, "acme-email", "", "a contact `address` for the certificate authority")
	f.StringVar(&o.ca, "acme-ca", "", "a `file` with the root certificate of --acme-url, if it is a private CA")
	f.StringVar(&o.eabFile, "acme-eab-file", "",
		"a `file` with the key id and the HMAC key, on two lines, if the CA requires an external account binding")
	f.StringVar(&o.dir, "acme-dir", "", "the `directory` for the certificate and its keys; default: acme in --data")
}

func (o *acmeOptions) check() (err error) {
	if o.domain == "" {
		return nil
	}
	if o.domain, err = autotls.ParseDomain(o.domain); err != nil {
		return cli.Usagef("--acme-domain: %w", err)
	}
	if o.url, err = autotls.ParseURL(o.urlText); err != nil {
		return cli.Usagef("--acme-url: %w", err)
	}
	return nil
}

// open returns the manager of the certificate, or nil without --acme-domain. It creates no file.
func (o *acmeOptions) open(data string, w *warnings, logger *slog.Logger) (*autotls.Manager, error) {
	if o.domain == "" {
		return nil, nil
	}
	trusted := &tls.Config{}
	if o.ca != "" {
		text, err := usertext.ReadPEM(o.ca)
		if err != nil {
			return nil, cli.Usagef("--acme-ca: %w", err)
		}
		if trusted.RootCAs = x509.NewCertPool(); !trusted.RootCAs.AppendCertsFromPEM(text) {
			return nil, cli.Usagef("--acme-ca: %s has no certificate in PEM", o.ca)
		}
	}
	var binding *acme.ExternalAccountBinding
	if o.eabFile != "" {
		text, err := usertext.ReadFile(o.eabFile)
		if err == nil {
			binding, err = autotls.ParseBinding(text)
		}
		if err != nil {
			return nil, cli.Usagef("--acme-eab-file: %w", err)
		}
	}
	dir := cmp.Or(o.dir, filepath.Join(data, "acme"))
	if err := cli.CheckPath("acme-dir", o.dir); err != nil {
		return nil, err
	}
	m, err := autotls.Open(autotls.Config{
		Domain: o.domain, URL: o.url, Email: o.email, Dir: dir, Log: logger, Binding: binding,
		HTTP: &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment, TLSClientConfig: trusted, IdleConnTimeout: time.Minute,
		}},
		Report: func(problem string) {
			if problem == "" {
				w.set(logger, "certificate")
			} else {
				w.set(logger, "certificate", problem)
			}
		},
	})
	if err != nil {
		return nil, cli.Usagef("--acme-dir: %w", err)
	}
	return m, nil
}

// warnUntilIssued keeps a warning until the manager's first attempt has ended, if it has no valid certificate.
func (o *acmeOptions) warnUntilIssued(m *autotls.Manager, w *warnings) {
	if m.Expires().Before(time.Now()) {
		w.set(slog.New(slog.DiscardHandler), "certificate", "there is no valid certificate for "+o.domain+" yet, so "+
			"browsers cannot connect: the node is ordering one, and says here if that fails")
	}
}

// serveACME makes the server for clients present the manager's certificate, and export its state.
func serveACME(m *autotls.Manager, o *tlsOptions, cfg *api.Config) {
	if cfg.TLS == nil {
		cfg.TLS = &tls.Config{
			MinVersion: o.oldest(), NextProtos: []string{"http/1.1"}, DynamicRecordSizingDisabled: true,
		}
		cfg.PlainToo = o.http == tlsOptional
	}
	m.Configure(cfg.TLS)
	cfg.Hosts = append(cfg.Hosts, o.acme.domain)
	cfg.Certificates["http"] = m.Expires
	cfg.Metrics = append(cfg.Metrics, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "conclave_certificate_renewal_failing",
		Help: "1 if the last attempt to obtain the certificate of --acme-domain has failed, otherwise 0.",
	}, func() float64 {
		if m.Failing() {
			return 1
		}
		return 0
	}))
}
