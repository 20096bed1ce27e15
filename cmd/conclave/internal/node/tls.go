package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"time"

	"github.com/spf13/cobra"

	"conclave/api"
	"conclave/cluster/cert"
	"conclave/cluster/tcp"
	"conclave/cmd/conclave/internal/cli"
)

// How a port uses TLS.
const (
	tlsOn       = "on"
	tlsOptional = "optional" // connections without TLS are accepted too, while a running cluster changes to TLS or back
	tlsOff      = "off"
)

// tlsOptions are the flags of serve about certificates.
type tlsOptions struct {
	cluster, cert        string
	peerCAs              []string
	peer, http           string // tlsOn, tlsOptional or tlsOff
	httpCert, httpKey    string
	minVersion           string
	acme                 acmeOptions
	peerNamed, httpNamed bool // peer and http are no defaults
}

func (o *tlsOptions) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&o.cluster, "cluster", "conclave", "the cluster's `name`; nodes of different clusters reject each other")
	f.StringVar(&o.cert, "cert", "",
		"this node's `file` from conclave cert new, used for TLS with other nodes and with clients")
	f.StringSliceVar(&o.peerCAs, "peer-ca", nil,
		"trust only the CAs in these `files` for other nodes, and of a chain only the lowest; default: all CAs in --cert")
	f.StringVar(&o.peer, "peer-tls", "",
		"the `mode` of mTLS between nodes: on (default with --cert), optional (during a migration) or off")
	f.StringVar(&o.http, "tls", "",
		"the `mode` of TLS with clients: on (default with a certificate), optional (during a migration) or off")
	f.StringVar(&o.httpCert, "tls-cert", "", "a `file` with the certificate to present to clients, instead of --cert")
	f.StringVar(&o.httpKey, "tls-key", "",
		"the `file` with the private key for --tls-cert; default: the --tls-cert file itself")
	f.StringVar(&o.minVersion, "tls-min", "1.3", "the minimum TLS `version` for clients: 1.3 or 1.2")
	o.acme.flags(cmd)
}

// check refuses what cannot work, and completes the defaults.
func (o *tlsOptions) check() error {
	o.peerNamed, o.httpNamed = o.peer != "", o.http != ""
	if err := cert.CheckClusterName(o.cluster); err != nil {
		return cli.Usagef("--cluster: %w", err)
	}
	if o.minVersion != "1.3" && o.minVersion != "1.2" {
		return cli.Usagef("--tls-min: want 1.3 or 1.2, got %q", o.minVersion)
	}
	if len(o.peerCAs) > 0 && o.cert == "" {
		return cli.Usagef("--peer-ca needs --cert, this node's certificate")
	}
	if o.httpKey != "" && o.httpCert == "" {
		return cli.Usagef("--tls-key needs --tls-cert, the certificate of that key")
	}
	if o.acme.domain != "" && (o.httpCert != "" || o.http == tlsOff) {
		return cli.Usagef("--acme-domain cannot be combined with --tls-cert or --tls off: leave one of them out")
	}
	if err := o.acme.check(); err != nil {
		return err
	}
	if err := checkTLS("peer-tls", &o.peer, o.cert != "", "--cert"); err != nil {
		return err
	}
	return checkTLS("tls", &o.http, o.cert+o.httpCert+o.acme.domain != "", "--cert or --tls-cert")
}

// checkTLS completes a flag that says how a port uses TLS. has says whether there is a certificate for it, which the
// flags in from give.
func checkTLS(flag string, value *string, has bool, from string) error {
	switch {
	case *value == "" && has:
		*value = tlsOn
	case *value == "":
		*value = tlsOff
	case *value != tlsOn && *value != tlsOptional && *value != tlsOff:
		return cli.Usagef("--%s: want on, optional or off, got %q", flag, *value)
	case *value != tlsOff && !has:
		return cli.Usagef("--%s %s needs a certificate: %s", flag, *value, from)
	}
	return nil
}

// certificates are those of a node. They are nil if it has none.
type certificates struct {
	node *cert.Node        // of --cert
	http *cert.Certificate // that clients see: the node's, or that of --tls-cert
}

// open opens the certificates of the node called id.
func (o *tlsOptions) open(id string, log *slog.Logger) (c certificates, err error) {
	if o.cert != "" {
		if c.node, err = cert.OpenNodeTrusting(o.cert, o.peerCAs, o.cluster, log); err != nil {
			return c, cli.Usagef("--cert: %w", err)
		}
		if !maybeSameNode(c.node.ID(), id) {
			return c, cli.Usagef("--cert: %s is for the node %s, and this one is %s", o.cert, c.node.ID(), id)
		}
	}
	switch {
	case o.http == tlsOff, o.httpCert == "" && c.node == nil: // the latter has only --acme-domain
	case o.httpCert == "":
		c.http = c.node.Certificate
	default:
		if c.http, err = cert.OpenPair(o.httpCert, cmp.Or(o.httpKey, o.httpCert), log); err != nil {
			return c, cli.Usagef("--tls-cert: %w", err)
		}
	}
	return c, nil
}

// problems returns what an operator must do about the certificates.
func (c certificates) problems() (all []string) {
	if c.node != nil {
		all = append(all, c.node.Problem())
	}
	if c.http != nil && (c.node == nil || c.http != c.node.Certificate) {
		all = append(all, c.http.Problem())
	}
	return all
}

// forPeers completes the options of the connections to other nodes.
func (c certificates) forPeers(o *tlsOptions, opts tcp.Options) tcp.Options {
	opts.Cluster, opts.PlainToo = o.cluster, o.peer == tlsOptional
	if o.peer != tlsOff {
		opts.Certificate = c.node
	}
	return opts
}

// forClients completes the configuration of the server for clients.
func (c certificates) forClients(o *tlsOptions, cfg *api.Config) {
	cfg.Certificates = map[string]func() time.Time{}
	if c.node != nil {
		cfg.Certificates["peer"] = c.node.Expires
	}
	if c.http != nil {
		cfg.Certificates["http"] = c.http.Expires
		cfg.TLS, cfg.PlainToo = c.http.ForClients(o.oldest()), o.http == tlsOptional
	}
}

// oldest returns --tls-min as package tls names it.
func (o *tlsOptions) oldest() uint16 {
	if o.minVersion == "1.2" {
		return tls.VersionTLS12
	}
	return tls.VersionTLS13
}

// lookForCertificates is how often changed certificates are looked for.
const lookForCertificates = time.Second

// watch uses changed certificates until ctx ends.
func (c certificates) watch(ctx context.Context, network *tcp.Network) {
	if c == (certificates{}) {
		return
	}
	tick := time.NewTicker(lookForCertificates)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if c.node != nil && c.node.Look() {
			network.CertificateChanged()
		}
		if c.http != nil && (c.node == nil || c.http != c.node.Certificate) {
			c.http.Look()
		}
	}
}
