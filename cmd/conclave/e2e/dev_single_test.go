package e2e

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"conclave/access/token"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// readyDev is a `conclave dev --ready-json` on free ports.
type readyDev struct {
	Servers []string
	Data    string
	stop    func()
}

func startReadyDev(t *testing.T, args ...string) readyDev {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), binary, append([]string{
		"dev", "--http-port", "0", "--peer-port", "0", "--ready-json", "--until-stdin-ends",
	}, args...)...)
	cmd.Cancel = func() error { return nil } // stop ends it in order
	var stderr lockedBuffer
	cmd.Stderr = &stderr
	stdin, _ := cmd.StdinPipe() // these fail only after Start
	stdout, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	d := readyDev{stop: sync.OnceFunc(func() {
		_ = stdin.Close()
		_, _ = io.Copy(io.Discard, stdout)
		_ = cmd.Wait()
	})}
	t.Cleanup(d.stop)
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		if json.Unmarshal(lines.Bytes(), &d) == nil {
			return d
		}
	}
	d.stop()
	t.Fatalf("dev ended before it was ready: %s", &stderr)
	return d
}

// call runs a command against the cluster, and returns its output.
func (d readyDev) call(t *testing.T, args ...string) string {
	t.Helper()
	var out strings.Builder
	if code := run(t.Context(), append(args, "--server", strings.Join(d.Servers, ",")), nil, &out, &out); code != 0 {
		t.Fatalf("%q: exit %d: %s", args, code, &out)
	}
	return out.String()
}

func TestDev_two_single_nodes_run_side_by_side_on_free_ports(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	a, b := startReadyDev(t, "--nodes", "1"), startReadyDev(t, "--nodes", "1")
	if len(a.Servers) != 1 || a.Servers[0] == b.Servers[0] {
		t.Fatalf("the servers are %q and %q", a.Servers, b.Servers)
	}
	a.call(t, "put", "demo", "k", "1", "--open", "5m")
	b.call(t, "put", "demo", "k", "2", "--open", "5m")
	if got := a.call(t, "get", "demo", "k"); !strings.HasPrefix(got, "value    1\n") {
		t.Errorf("got %q, want 1", got)
	}
	a.stop()
	if _, err := os.Stat(a.Data); err == nil {
		t.Errorf("%s is left", a.Data)
	}
}

// Followers learn of the leader before they have caught up with it, so the leader alone is no sign of readiness.
func TestDev_announces_the_cluster_only_when_every_node_is_ready(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	data, peerPort := t.TempDir(), strconv.Itoa(freePorts(t, 3))
	for range 3 { // a new cluster, and two restarts
		d := startReadyDev(t, "--data", data, "--peer-port", peerPort)
		for _, server := range d.Servers {
			d.Servers = []string{server}
			d.call(t, "health")
		}
		d.stop()
	}
}

func TestDev_starts_from_a_copied_data_directory(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	data, copied := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "copy")
	// The later starts keep these ports. Another process could take a port of the kernel's choice in between.
	original := startReadyDev(t, "--data", data, "--timeout", "500ms", "--peer-port", strconv.Itoa(freePorts(t, 3)))
	original.call(t, "put", "demo", "k", "7", "--open", "5m")
	original.stop()
	if err := os.CopyFS(copied, os.DirFS(data)); err != nil {
		t.Fatal(err)
	}
	original = startReadyDev(t, "--data", data, "--timeout", "500ms")
	refused := func(want string, args ...string) {
		args = append([]string{"dev", "--http-port", "0", "--peer-port", "0", "--data", copied}, args...)
		if out, err := exec.CommandContext(t.Context(), binary, args...).CombinedOutput(); err == nil ||
			!strings.Contains(string(out), want) {
			t.Errorf("%q: got %v: %s; want %s", args, err, out, want)
		}
	}
	refused("that it was copied from")
	refused("pass --nodes 3", "--nodes", "1")
	original.stop()
	fromCopy := startReadyDev(t, "--data", copied, "--timeout", "500ms")
	if got := fromCopy.call(t, "get", "demo", "k"); !strings.HasPrefix(got, "value    7\n") {
		t.Errorf("got %q, want 7", got)
	}
}

func TestDev_ends_if_a_node_cannot_start(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	data := t.TempDir()
	if err := os.WriteFile(filepath.Join(data, "n1"), []byte("not a directory"), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{"dev", "--nodes", "1", "--http-port", "0", "--peer-port", "0", "--data", data}
	out, err := exec.CommandContext(t.Context(), binary, args...).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "n1 did not start: usage: --data") {
		t.Errorf("got %v: %s", err, out)
	}
}

func TestDev_takes_the_webhook_file_of_production(t *testing.T) {
	tier.Long(t)
	var bodies lockedBuffer
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(&bodies, r.Body)
	}))
	defer receiver.Close()
	t.Setenv("WEBHOOK_SECRET", "whsec_"+strings.Repeat("A", 44))
	file := filepath.Join(t.TempDir(), "results.yaml")
	settings := "url: https://app.example/hook\nkey: results\nrooms: class-*\n"
	if err := os.WriteFile(file, []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if code := run(t.Context(), []string{"dev", "--webhook-file", file}, nil, &out, &out); code != cli.ExitUsage ||
		!strings.Contains(out.String(), "not on this machine") {
		t.Errorf("without --webhook: exit %d, %s", code, &out)
	}

	d := startReadyDev(t, "--nodes", "1", "--webhook-file", file, "--webhook", receiver.URL)
	for _, room := range []string{"other", "class-1"} {
		d.call(t, "put", room, "k", "1", "--open", "5m")
		d.call(t, "room", "end", room)
	}
	eventually(t, "the result arrives", func() bool { return strings.Contains(bodies.String(), "class-1") })
	if got := bodies.String(); strings.Contains(got, "session.started") || strings.Contains(got, `"other"`) {
		t.Errorf("the receiver got more than the file asks for: %s", got)
	}
}

// A test harness may read the one line that it needs, and close the pipe. dev prints each refusal after that.
func TestDev_runs_on_when_the_reader_of_its_ready_line_is_gone(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), binary,
		"dev", "--nodes", "1", "--http-port", "0", "--peer-port", "0", "--auth", "--ready-json")
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // so that it removes its data
	stdout, _ := cmd.StdoutPipe()                                         // this fails only after Start
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // after a failure, the end of the test's context stops it
	var d readyDev
	if err := errors.Join(json.NewDecoder(stdout).Decode(&d), stdout.Close()); err != nil {
		t.Fatal(err)
	}
	bob := token.Claims{User: "bob", Role: "guest", Rooms: []string{"demo"}, Lifetime: time.Hour}
	guest, err := token.Sign(filepath.Join(d.Data, "keys.yaml"), "dev", "", bob, token.Options{})
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	end := []string{"room", "end", "demo", "--server", d.Servers[0], "--token", guest}
	if run(t.Context(), end, nil, &out, &out); !strings.Contains(out.String(), "forbidden") {
		t.Errorf("a guest ends the room: %s", &out)
	}
	// dev prints all that its node has logged before it ends.
	if err := errors.Join(cmd.Cancel(), cmd.Wait()); err != nil {
		t.Errorf("dev has ended with %v", err)
	}
}
