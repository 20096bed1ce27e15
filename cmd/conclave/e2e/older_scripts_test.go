package e2e

import (
	"bytes"
	"crypto/sha256"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

func TestRoot_version_flag_prints_what_the_command_prints(t *testing.T) {
	_, want, _ := runWithInput(t.Context(), "", "version")
	if code, got, errs := runWithInput(t.Context(), "", "--version"); code != cli.ExitDone || got != want {
		t.Errorf("exit code %d, %q, %s; want %q", code, got, errs, want)
	}
}

func TestSnapshotSave_accepts_a_later_format_by_its_checksum(t *testing.T) {
	header, err := cbor.Marshal(map[int]any{1: 99, 2: 7, 5: "cnew", 77: "a new field"})
	if err != nil {
		t.Fatal(err)
	}
	whole := slices.Concat([]byte("conclave snapshot\n"), []byte{1, byte(len(header))}, header, []byte{200, 1, 0})
	sum := sha256.Sum256(whole)
	whole = slices.Concat(whole, []byte{255, byte(len(sum))}, sum[:])
	for name, sent := range map[string][]byte{
		"whole": whole, "cut": whole[:len(whole)-1], "changed": bytes.Replace(whole, []byte("cnew"), []byte("cold"), 1),
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(sent) }))
		file := filepath.Join(t.TempDir(), "backup")
		code, out, errs := runWithInput(t.Context(), "", "snapshot", "save", file, "--server", server.URL)
		server.Close()
		saved, err := os.ReadFile(file)
		if name != "whole" && (code == cli.ExitDone || err == nil) {
			t.Errorf("%s: it was saved, with exit code %d", name, code)
		}
		if name == "whole" && (code != cli.ExitDone || !bytes.Equal(saved, whole) || !strings.Contains(out, "cnew") ||
			!strings.Contains(errs, "format 99")) {
			t.Errorf("exit code %d, %s%s", code, out, errs)
		}
	}
}

func TestServe_only_warns_of_a_setting_without_effect_if_it_joins_a_cluster(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const warning = "only because it joins an existing cluster"
	data := filepath.Join(t.TempDir(), "data")
	code, errs := serveChecks(t, "--data", data, "--acme-email", "ops@example.com", "--join", "127.0.0.1:1")
	if code != cli.ExitDone || !strings.Contains(errs, warning) {
		t.Errorf("a node that can only join: exit code %d, %s", code, errs)
	}

	// A node whose disk was replaced still has the settings with which it bootstrapped the cluster.
	c, first := one(t)
	second := c.add("n2", "--acme-email", "ops@example.com", "--bootstrap-expect", "2", "--join", first.dialled())
	if second.start(); second.wait() != cli.ExitUsage {
		t.Error("it starts, although there is no cluster")
	}
	first.start()
	first.ready()
	second.start()
	second.ready()
}
