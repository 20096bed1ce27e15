package e2e

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// inProcess runs a command line without a process of its own.
func inProcess(t *testing.T, args ...string) (output string, code int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	code, stdout, stderr := runWithInput(ctx, "", args...)
	return stdout + stderr, code
}

func TestServe_refuses_a_bad_name_before_it_makes_anything(t *testing.T) {
	for _, id := range []string{"n1.example.com", "10.0.0.1", "n 1", "../n1", "n1\r", "nö", strings.Repeat("n", 65)} {
		dir := t.TempDir()
		out, code := inProcess(t, "serve", "--id", id, "--data", dir+"/data", "--backup-dir", dir+"/backups",
			"--http", freeAddr(t), "--peer", freeAddr(t), "--bootstrap-expect", "1")
		if made, _ := os.ReadDir(dir); code != cli.ExitUsage || !strings.Contains(out, "1 to 64") || len(made) > 0 {
			t.Errorf("--id %q: exit code %d, %s, made %v", id, code, out, made)
		}
	}
}

// 41fff5e has written the folder, with --id n1.example.com.
func TestServe_starts_with_a_folder_whose_name_has_dots(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	certs := t.TempDir()
	if code, _, errs := certNew(t, certs, "--nodes", "n1"); code != cli.ExitDone {
		t.Fatal(errs)
	}
	_, n := one(t, "--accept-copy", "--timeout", "200ms")
	n.args, n.ca = append(n.args, "--cert", filepath.Join(certs, "n1.pem")), filepath.Join(certs, trustedFile)
	if err := unpack("testdata/name-with-dots.tar.gz", n.data); err != nil {
		t.Fatal(err)
	}
	startAs := func(id string) {
		n.id = id
		n.start()
		defer n.kill()
		n.ready()
		h := n.http1()
		defer h.Close()
		if e, err := h.Get(t.Context(), "old", "k"); err != nil || string(e.Value) != "1" {
			t.Errorf("as %s: got %+v, %v", id, e, err)
		}
	}
	startAs("n1.example.com")
	startAs("n1")
	if out, code := inProcess(t, "recover", "--data", n.data, "--yes"); code != cli.ExitDone {
		t.Fatal(out)
	}
	startAs("n1.example.com")
}
