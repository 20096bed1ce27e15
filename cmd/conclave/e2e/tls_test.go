package e2e

import (
	"encoding/pem"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"conclave/client"
	"conclave/cluster/cert"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// newCertificates makes the files of nodes, and returns their folder.
func newCertificates(t *testing.T, nodes string, args ...string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "certs")
	if code, _, errs := certNew(t, dir, append([]string{"--nodes", nodes}, args...)...); code != cli.ExitDone {
		t.Fatal(errs)
	}
	return dir
}

// Beyond loopback a node starts only if all that it gives up is named. What cannot work names the flag.
func TestServe_refuses_what_nobody_has_said(t *testing.T) {
	certs := newCertificates(t, "n1,n2")
	own, other := filepath.Join(certs, "n1.pem"), filepath.Join(certs, "n2.pem")
	const open = "--http 0.0.0.0:1 --peer 0.0.0.0:2"
	for _, c := range []struct{ args, want string }{
		{open + " --auth none", "--peer-tls off (whoever reaches the peer port may pose as a node). With --cert it has TLS"},
		{open + " --cert " + own, "--auth is missing"},
		{open + " --auth none --tls off", "what it gives up: --peer-tls off ("},
		{"--http 0.0.0.0:1 --auth none", "what it gives up: --tls off ("},
		{"--peer 0.0.0.0:1 --auth none", "what it gives up: --peer-tls off ("},
		{"--peer-tls on", "--peer-tls on needs a certificate: --cert"},
		{"--tls optional", "--tls optional needs a certificate: --cert or --tls-cert"},
		{"--tls yes", "--tls: want on, optional or off"},
		{"--tls-min 1.1", "--tls-min: want 1.3 or 1.2"},
		{"--tls-key x", "--tls-key needs --tls-cert"},
		{"--cluster A", "--cluster: "},
		{"--cert none.pem", "--cert: open none.pem"},
		{"--cert " + other, "is for the node n2, and this one is n1"},
		{"--cert " + own + " --cluster prod", "not for a node of conclave://prod"},
		{"--tls-cert " + filepath.Join(certs, "ca.crt"), "--tls-cert: "},
		{"--auth jwt", "--auth jwt"},
	} {
		var out, errs strings.Builder
		args := append([]string{"serve", "--id", "n1", "--data", filepath.Join(t.TempDir(), "n1")}, strings.Fields(c.args)...)
		if !strings.Contains(c.want, "--auth") {
			args = append(args, "--auth", "none")
		}
		if code := run(t.Context(), args, strings.NewReader(""), &out, &errs); code != cli.ExitUsage || !strings.Contains(errs.String(), c.want) {
			t.Errorf("%s: exit code %d, %s, want %q", c.args, code, &errs, c.want)
		}
	}
}

// A client says at once that it does not accept a certificate, and does so for each command.
func TestTLS_of_a_running_node_Both(t *testing.T) {
	tier.Long(t)
	tier.Both(t)
	t.Parallel()
	certs := newCertificates(t, "n1")
	ca := filepath.Join(certs, "ca.crt")
	_, n := one(t, "--cert", filepath.Join(certs, "n1.pem"))
	n.ca = ca
	n.start()
	n.ready()
	c := &testCluster{t: t, nodes: []*testNode{n}}
	for _, args := range [][]string{{"cluster", "status"}, {"room", "open", "demo"}, {"put", "demo", "k", "1"}, {"get", "demo", "k"}} {
		if out, errs, code := c.conclave([]string{n.url()}, append(args, "--ca", ca)...); code != cli.ExitDone {
			t.Errorf("%v: exit code %d, %s%s", args, code, out, errs)
		}
	}
	begun := time.Now()
	_, errs, code := c.conclave([]string{n.url()}, "cluster", "status", "--patience", "10m")
	if code != cli.ExitUnavailable || !strings.Contains(errs, "unknown authority") || time.Since(begun) > patience/2 {
		t.Errorf("without --ca: exit code %d after %v, %s", code, time.Since(begun), errs)
	}
	if _, errs, code := c.conclave([]string{"http://" + n.http}, "cluster", "status"); code != cli.ExitRefused || !strings.Contains(errs, "HTTPS server") {
		t.Errorf("without TLS: exit code %d, %s", code, errs)
	}
	h := newHTTP(t, 2*time.Second, "https://"+freeAddr(t), n.url()) // nobody listens at the first
	defer h.Close()
	if _, err := h.Get(t.Context(), "demo", "k"); !errors.Is(err, client.ErrUnavailable) {
		t.Errorf("the Go client without the authority: %v", err)
	}
}

// A certificate for clients that has expired: both sides say so, and a new file helps without a restart.
func TestTLS_certificate_for_clients(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	dir := t.TempDir()
	ca, err := cert.NewAuthority("public", time.Now().AddDate(-2, 0, 0))
	if err != nil {
		t.Fatal(err)
	}
	trusted, err := ca.Trusted(nil)
	if err != nil {
		t.Fatal(err)
	}
	write := func(name string, text []byte) string {
		t.Helper()
		path := filepath.Join(dir, name)
		if err := cli.WriteSecret(path, text); err != nil {
			t.Fatal(err)
		}
		return path
	}
	issue := func(at time.Time) (certFile, keyFile string) { // two files, like those of certbot
		t.Helper()
		text, err := ca.Issue("www", nil, nil, at)
		if err != nil {
			t.Fatal(err)
		}
		first, rest := pem.Decode(text)
		second, _ := pem.Decode(rest)
		return write("fullchain.pem", pem.EncodeToMemory(first)), write("privkey.pem", pem.EncodeToMemory(second))
	}
	certFile, keyFile := issue(time.Now().AddDate(-1, 0, -1))
	c, n := one(t, "--tls-cert", certFile, "--tls-key", keyFile)
	n.ca = write("ca.crt", trusted)
	n.start()
	eventually(t, "the log says that it has expired", func() bool {
		return strings.Contains(n.log.String(), "the certificate has expired")
	})
	_, errs, code := c.conclave([]string{n.url()}, "cluster", "status", "--ca", n.ca)
	if code != cli.ExitUnavailable || !strings.Contains(errs, "certificate has expired") {
		t.Errorf("a client learns: exit code %d, %s", code, errs)
	}
	issue(time.Now())
	n.ready()
	got := n.gauge(`conclave_certificate_expires_timestamp_seconds{port="http"}`)
	if got < float64(time.Now().AddDate(0, 11, 0).Unix()) {
		t.Errorf("the metric says that it ends at %v", time.Unix(int64(got), 0))
	}
}

// Operators have a port of their own, also on a node whose clients use TLS.
func TestServe_admin_Both(t *testing.T) {
	tier.Long(t)
	tier.Both(t)
	t.Parallel()
	certs := newCertificates(t, "n1")
	admin := freeAddr(t)
	c, n := one(t, "--cert", filepath.Join(certs, "n1.pem"), "--admin", admin)
	n.ca = filepath.Join(certs, "ca.crt")
	n.start()
	n.ready()
	if out, errs, code := c.conclave([]string{admin}, "cluster", "status"); code != cli.ExitDone || !strings.Contains(out, "leader") {
		t.Errorf("at --admin: exit code %d, %s%s", code, out, errs)
	}
	if _, errs, code := c.conclave([]string{n.url()}, "cluster", "status", "--ca", n.ca); code != cli.ExitRefused || !strings.Contains(errs, "--admin address") {
		t.Errorf("at the port for clients: exit code %d, %s", code, errs)
	}
}
