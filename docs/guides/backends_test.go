//go:build unix

package main

import (
	"bufio"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"conclave/access/token"
	"conclave/api"
	"conclave/internal/tier"
)

// TestBackends runs the blocks of backends.md as they are.
func TestBackends(t *testing.T) {
	tier.Long(t)
	dir := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", dir, "conclave/cmd/conclave", "./backends").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Setenv("CONCLAVE_KEY", "app")
	t.Setenv("CONCLAVE_SECRET", strings.Repeat("s", 32))
	keys := filepath.Join(dir, "keys.yaml")
	if err := os.WriteFile(keys, []byte("keys: [{id: app, secret_env: CONCLAVE_SECRET}]"), 0o600); err != nil {
		t.Fatal(err)
	}
	verifier, err := token.Open(keys, token.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { verifier.Close() })
	th := newTheatreWith(t, api.Config{Auth: verifier})
	command := func(name string, args ...string) *exec.Cmd {
		cmd := exec.CommandContext(patience(t), name, args...)
		cmd.Dir, cmd.Stderr = dir, t.Output()
		cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "CONCLAVE_SERVER="+strings.Join(th.nodes, ","))
		return cmd
	}
	_, scripts := page(t, "backends", "sh")

	// The first run fails, the second succeeds, and there is no third.
	for name, body := range map[string]string{
		"report.sh": "printf '(' >>runs; sleep 0.1; printf ')' >>runs; ! mkdir failed-once 2>/dev/null",
		"date":      "echo 2030-01-01", // the test may run at midnight
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+body), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if strings.Contains(scripts[0], "date -u") {
		t.Error("cron uses local time, so two daily runs can have the same date in UTC")
	}
	if err := command("./conclave", "put", "cron", "report-eu", `"done-2030-01-01"`, "--lasting").Run(); err != nil {
		t.Fatal(err)
	}
	outage := strings.Replace(scripts[0], "conclave get", "conclave get --patience 0 --server "+unavailable(t), 1)
	if command("sh", "-c", outage).Run() == nil {
		t.Error("the script succeeds although it cannot read its key")
	}
	if _, err := os.Stat(filepath.Join(dir, "runs")); err == nil {
		t.Error("the script takes an outage for a missing key")
	}
	var machines sync.WaitGroup
	for range 3 {
		machines.Go(func() { _ = command("sh", "-c", scripts[0]).Run() })
	}
	machines.Wait()
	if runs, err := os.ReadFile(filepath.Join(dir, "runs")); string(runs) != "()()" {
		t.Errorf("the job has run as %q, %v", runs, err)
	}

	if err := command("sh", "-ec", "conclave put flags checkout true --lasting\n"+scripts[1]).Run(); err != nil {
		t.Errorf("export and import: %v", err)
	}
	if err := command("sh", "-ec", scripts[2]).Run(); err != nil {
		t.Errorf("curl: %v", err)
	}

	var sources []byte
	for _, name := range []string{"recipes.go", "auctions.go", "../replicas/main.go", "main_test.go"} {
		source, err := os.ReadFile(filepath.Join("backends", name))
		if err != nil {
			t.Fatal(err)
		}
		sources = append(sources, source...)
	}
	_, blocks := page(t, "backends", "go")
	for _, block := range blocks {
		if !strings.Contains(string(sources), block) {
			t.Errorf("backends/ does not have what its page shows:\n%s", block)
		}
	}
	var fences [2]string
	for i := range fences {
		leader := command("./backends")
		out, _ := leader.StdoutPipe()
		if err := leader.Start(); err != nil {
			t.Fatal(err)
		}
		if _, err := fmt.Fscanf(bufio.NewReader(out), "leading with the fence %s", &fences[i]); err != nil {
			t.Error(err)
		}
		_ = leader.Process.Signal(os.Interrupt)
		_ = leader.Wait()
	}

	// The first leader wakes up after the second one has written.
	_, statements := page(t, "backends", "sql")
	changed, err := command("python3", "-c", `
import sqlite3, sys
db = sqlite3.connect(":memory:")
db.executescript("CREATE TABLE reports (id, body, fence bigint NOT NULL DEFAULT 0); INSERT INTO reports (id) VALUES (1)")
print(*(db.execute(sys.argv[1], dict(id=1, body="", fence=int(fence))).rowcount for fence in sys.argv[2:]))
`, statements[0], fences[0], fences[1], fences[1], fences[0]).Output()
	if string(changed) != "1 1 1 0\n" {
		t.Errorf("the statement has changed %q rows, %v", changed, err)
	}
}

// unavailable returns the URL of a proxy that reaches no node.
func unavailable(t *testing.T) string {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusBadGateway)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}
