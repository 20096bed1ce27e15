package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// rolling restarts one node after the other with more flags, under load.
func (c *testCluster) rolling(m *mix, flags func(n *testNode) []string) {
	c.t.Helper()
	for _, n := range c.nodes {
		if code := n.stop(); code != 0 {
			c.t.Errorf("%s ended with %d", n.id, code)
		}
		args := n.args
		n.args = slices.Concat(args, flags(n))
		n.start()
		n.args = args
		n.ready()
		m.steady("")
	}
}

// A running cluster changes from plain connections to TLS, and from one authority to another, as docs/tls.md
// says. Clients go on, no acknowledged write is lost, and a leader that dies is still replaced at once. With ROUNDS,
// the cluster also changes back.
func TestTLS_changes_of_a_running_cluster(t *testing.T) {
	tier.Long(t)
	t.Parallel() // it waits most of the time
	if allCertificates != "" {
		t.Skip("this test begins without TLS")
	}
	c := startCluster(t, 3)
	c.open("load")
	m := c.startMix("load", 1, 12*time.Millisecond)
	m.steady("")
	old, next := newCertificates(t, "n1,n2,n3"), newCertificates(t, "n1,n2,n3")
	used := t.TempDir()
	// give copies the files of a folder to the nodes. They need no restart.
	give := func(from string) {
		t.Helper()
		for _, n := range c.nodes {
			text, err := os.ReadFile(filepath.Join(from, n.id+".pem"))
			if err == nil {
				err = cli.WriteSecret(filepath.Join(used, n.id+".pem"), text)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	give(old)
	cert := func(n *testNode) string { return filepath.Join(used, n.id+".pem") }
	c.rolling(m, func(n *testNode) []string {
		return []string{"--cert", cert(n), "--peer-tls", "optional", "--tls", "optional"}
	})
	c.rolling(m, func(n *testNode) []string { return []string{"--cert", cert(n), "--tls", "optional"} })

	status := func(ca string) (string, int) {
		_, errs, code := c.conclave([]string{c.nodes[0].http}, "cluster", "status", "--ca", ca)
		return errs, code
	}
	first := filepath.Join(used, trustedFile) // what a client has that nobody has told
	text, err := os.ReadFile(filepath.Join(old, trustedFile))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(first, text, 0o600); err != nil {
		t.Fatal(err)
	}
	if errs, code := status(first); code != cli.ExitDone {
		t.Errorf("a client over TLS: exit code %d, %s", code, errs)
	}
	renewed := func(times int) {
		t.Helper()
		for _, n := range c.nodes {
			eventually(t, n.id+" uses its new file", func() bool {
				return strings.Count(n.log.String()[n.began:], "a new certificate is in use") == times
			})
		}
		m.steady("")
	}
	issue := func(dir, trust string) {
		t.Helper()
		args := []string{"--nodes", "n1,n2,n3"}
		if trust != "" {
			args = append(args, "--trust", filepath.Join(trust, trustedFile))
		}
		if code, _, errs := certNew(t, dir, args...); code != cli.ExitDone {
			t.Fatal(errs)
		}
		give(dir)
	}
	issue(old, next)
	renewed(1)
	issue(next, old)
	renewed(2)
	issue(next, "")
	renewed(3)
	if errs, code := status(filepath.Join(next, trustedFile)); code != cli.ExitDone {
		t.Errorf("a client of the new authority: exit code %d, %s", code, errs)
	}
	if errs, code := status(first); code != cli.ExitUnavailable || !strings.Contains(errs, "unknown authority") {
		t.Errorf("a client of the old authority: exit code %d, %s", code, errs)
	}

	// A busy machine may hold up the others until raft's own timeout, but not each time.
	atOnce := false
	for range 5 {
		leader := c.leader()
		leader.kill()
		m.steady("")
		for _, n := range c.nodes {
			atOnce = atOnce || n != leader && strings.Contains(n.log.String()[n.began:], "the leader's process is gone: standing for election")
		}
		args := leader.args
		leader.args = slices.Concat(args, []string{"--cert", cert(leader), "--tls", "optional"})
		leader.start()
		leader.args = args
		leader.ready()
		if atOnce {
			break
		}
	}
	if !atOnce {
		t.Error("leaders that die are replaced only after a timeout")
	}
	if os.Getenv("ROUNDS") != "" {
		c.rolling(m, func(n *testNode) []string {
			return []string{"--cert", cert(n), "--peer-tls", "optional", "--tls", "optional"}
		})
		c.rolling(m, func(*testNode) []string { return nil })
	}
	m.check(c.http(0))
}
