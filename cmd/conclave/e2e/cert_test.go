package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"conclave/cluster/cert"
	"conclave/cmd/conclave/internal/cli"
)

// certNew runs `conclave cert new` for a folder.
func certNew(t *testing.T, dir string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs strings.Builder
	code = run(t.Context(), append([]string{"cert", "new", "--out", dir}, args...), strings.NewReader(""), &out, &errs)
	return code, out.String(), errs.String()
}

func TestCertNew_writes_a_file_for_each_node(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "certs")
	code, out, errs := certNew(t, dir, "--nodes", "n1,n2", "--cluster", "prod")
	if code != cli.ExitDone || strings.Count(out, "\n") != 4 || errs != "" {
		t.Fatalf("exit code %d: %s%s", code, out, errs)
	}
	authority, err := os.ReadFile(filepath.Join(dir, "ca.key"))
	if err != nil {
		t.Fatal(err)
	}
	// A renewed file keeps the names by which clients know the node.
	hosts := func() []string {
		text, err := os.ReadFile(filepath.Join(dir, "n1.pem"))
		if err != nil {
			t.Fatal(err)
		}
		names, err := cert.Hosts(text)
		if err != nil {
			t.Fatal(err)
		}
		return names
	}
	for _, c := range []struct{ args, want string }{
		{"--hosts n1.internal,10.0.0.1", "n1.internal 10.0.0.1"}, {"", "n1.internal 10.0.0.1"}, {"--hosts=", ""},
	} {
		code, _, errs := certNew(t, dir, append(strings.Fields(c.args), "--nodes", "n1")...)
		if code != cli.ExitDone || strings.Join(hosts(), " ") != c.want {
			t.Errorf("after %q it is for %q, want %q; %s", c.args, hosts(), c.want, errs)
		}
	}
	// More nodes come under the same authority, and under its name.
	if code, out, errs := certNew(t, dir, "--nodes", "n3"); code != cli.ExitDone || strings.Count(out, "\n") != 2 {
		t.Fatalf("exit code %d: %s%s", code, out, errs)
	}
	for _, node := range []string{"n1", "n2", "n3"} {
		path := filepath.Join(dir, node+".pem")
		c, err := cert.OpenNode(path, "prod", nil)
		if err != nil || c.ID() != node {
			t.Errorf("%s: %v, %v", node, c, err)
		}
		info, err := os.Stat(path)
		if err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v; others must not read it", node, info.Mode(), err)
		}
		if text, err := os.ReadFile(path); err != nil ||
			bytes.Contains(text, bytes.SplitAfter(authority, []byte("PRIVATE KEY-----\n"))[1]) {
			t.Errorf("%s has the authority's key, %v", node, err)
		}
	}
	if now, err := os.ReadFile(filepath.Join(dir, "ca.key")); err != nil || !bytes.Equal(now, authority) {
		t.Errorf("the authority was replaced, %v", err)
	}
}

// TestCertNew_refuses what would part the cluster or come to nothing, and writes nothing then.
func TestCertNew_refuses(t *testing.T) {
	dir := t.TempDir()
	if code, _, errs := certNew(t, dir, "--nodes", "n1"); code != cli.ExitDone {
		t.Fatal(errs)
	}
	for _, c := range []struct{ args, want string }{
		{"", "--nodes is missing"},
		{"--nodes n2,n.3", `node id "n.3"`},
		{"--nodes n2 --hosts n2:7400", `host "n2:7400"`},
		{"--nodes n2 --cluster other", "is the authority of cluster conclave, not of other"},
		{"--nodes n2 --trust none.pem", "--trust: "},
		{"--nodes n2 --trust " + filepath.Join(dir, "n1.pem"), "has no other authority"},
	} {
		if code, out, errs := certNew(t, dir, strings.Fields(c.args)...); code != cli.ExitUsage || out != "" ||
			!strings.Contains(errs, c.want) {
			t.Errorf("%s: exit code %d, %s%s", c.args, code, out, errs)
		}
	}
	// The authority was put away: a new one would be trusted by nobody.
	if err := os.Rename(filepath.Join(dir, "ca.key"), filepath.Join(t.TempDir(), "ca.key")); err != nil {
		t.Fatal(err)
	}
	if code, out, errs := certNew(t, dir, "--nodes", "n2"); code != cli.ExitUsage || out != "" || !strings.Contains(errs, "Bring ca.key back") {
		t.Errorf("without the authority: exit code %d, %s%s", code, out, errs)
	}
	files, err := os.ReadDir(dir)
	if err != nil || len(files) != 2 {
		t.Errorf("the folder has %v, %v; want n1.pem and ca.crt only", files, err)
	}
}

// TestCertNew_beside_a_key_for_tokens: docs/guides/access.md makes such a file in the same folder.
func TestCertNew_beside_a_key_for_tokens(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "ops.pem"), []byte("-----BEGIN PUBLIC KEY-----\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, errs := certNew(t, dir, "--nodes", "n1"); code != cli.ExitDone {
		t.Errorf("exit code %d: %s", code, errs)
	}
}

func TestCertNew_everybody_may_read_the_authority(t *testing.T) {
	dir := t.TempDir()
	certNew(t, dir, "--nodes", "n1")
	for name, want := range map[string]os.FileMode{trustedFile: 0o644, authorityFile: 0o600} {
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: got %v, %v, want mode %v", name, info, err, want)
		}
	}
}

func TestCertNew_prints_no_later_expiry_than_that_of_the_CA(t *testing.T) {
	ca, err := cert.NewAuthority("conclave", time.Now().AddDate(-10, 2, 0))
	noError(t, err)
	text, err := ca.PEM()
	noError(t, err)
	dir := t.TempDir()
	noError(t, os.WriteFile(filepath.Join(dir, "ca.key"), text, 0o600))
	code, out, errs := certNew(t, dir, "--nodes", "n1")
	if code != cli.ExitDone || !strings.Contains(out, "until "+ca.Expires().UTC().Format(time.DateOnly)) ||
		!strings.Contains(out, "the CA expires within a year") {
		t.Errorf("exit code %d: %s%s", code, out, errs)
	}
}
