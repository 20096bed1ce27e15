package e2e

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// one makes a cluster of one node, which is not started.
func one(t *testing.T, args ...string) (*testCluster, *testNode) {
	c := &testCluster{t: t}
	// Before it bootstraps, the node listens for a leader for three timeouts.
	return c, c.add("n1", append([]string{"--bootstrap-expect", "1", "--timeout", "300ms"}, args...)...)
}

// serveAgain runs a second `serve` to its end and returns its exit code and output.
func serveAgain(t *testing.T, args ...string) (int, string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	out, err := exec.CommandContext(ctx, binary, append([]string{"serve", "--auth", "none"}, args...)...).CombinedOutput()
	if ctx.Err() != nil {
		t.Fatalf("it went on: %s", out)
	}
	return cli.ExitStatus(err), string(out)
}

func TestServe_refuses_a_data_folder_in_use_or_of_another_node(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	_, n := one(t)
	n.start()
	n.ready()
	code, out := serveAgain(t, "--id", "n1", "--data", n.data, "--http", freeAddr(t), "--peer", freeAddr(t))
	if code != cli.ExitUnavailable || !strings.Contains(out, n.data) {
		t.Errorf("a second process on one folder: exit code %d: %s", code, out)
	}
	code, out = serveAgain(t, "--id", "n2", "--data", t.TempDir(), "--http", n.http, "--peer", freeAddr(t))
	if code != cli.ExitUnavailable || !strings.Contains(out, n.http) {
		t.Errorf("a port in use: exit code %d: %s", code, out)
	}
	if code := n.stop(); code != 0 {
		t.Errorf("the first exited with %d", code)
	}
	code, out = serveAgain(t, "--id", "n2", "--data", n.data, "--http", freeAddr(t), "--peer", freeAddr(t))
	if code != cli.ExitFolder || !strings.Contains(out, "n1") {
		t.Errorf("another node's folder: exit code %d: %s", code, out)
	}
}

// A copy of a data folder would vote with an old log. It starts only with --accept-copy.
func TestServe_refuses_a_copied_data_folder(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells when a file was made")
	}
	_, n := one(t)
	n.start()
	n.ready()
	n.stop()
	original := n.data
	n.data = filepath.Join(t.TempDir(), "copy")
	if err := os.CopyFS(n.data, os.DirFS(original)); err != nil {
		t.Fatal(err)
	}
	code, out := serveAgain(t, "--id", "n1", "--data", n.data, "--http", n.http, "--peer", n.peer)
	if code != cli.ExitFolder || !strings.Contains(out, n.data+" is a copy") || !strings.Contains(out, "--accept-copy") {
		t.Errorf("exit code %d: %s", code, out)
	}
	args := n.args
	n.args = append(args[:len(args):len(args)], "--accept-copy")
	n.start()
	n.ready()
	n.stop()
	n.args = args
	n.start()
	n.ready()
}

// A disk that is too slow ends the node, with a reason: while it opens, or later.
func TestServe_stops_itself_when_the_disk_is_too_slow(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	_, n := one(t, "--disk-limit", "1ns")
	n.start()
	if code := n.wait(); code != cli.ExitUnavailable {
		t.Errorf("exit code %d, want %d", code, cli.ExitUnavailable)
	}
	if log := n.log.String(); !strings.Contains(log, "has not returned for 1ns") {
		t.Errorf("no reason on stderr: %s", log)
	}
}

// The second signal ends a node at once, while the first one's stop waits for a
// client that does not finish its request. Nothing acknowledged is lost.
func TestServe_second_signal_ends_at_once(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, n := one(t, "--stop-timeout", "10m")
	n.start()
	n.ready()
	if _, err := c.http(0).Put(t.Context(), "demo", "x", 1, client.OpenSession(time.Hour)); err != nil {
		t.Fatal(err)
	}
	conn, err := net.Dial("tcp", n.http)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprintf(conn, "PUT /v1/rooms/demo/stores/default/keys/y HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\n"+
		"Expect: 100-continue\r\n\r\n")
	// The node asks for the body. Before that, it would stop without waiting for this request.
	conn.SetReadDeadline(time.Now().Add(patience))
	var protocol, status string
	if _, err := fmt.Fscan(conn, &protocol, &status); err != nil || status != "100" {
		t.Fatalf("the node does not ask for the body: %s, %v", status, err)
	}

	n.signal(syscall.SIGTERM)
	eventually(t, "the node begins to stop", func() bool { return strings.Contains(n.log.String(), "stopping") })
	eventually(t, "a second signal ends the node", func() bool {
		n.cmd.Process.Signal(syscall.SIGTERM) // an error: it has ended
		select {
		case <-n.ended:
			return true
		default:
			return false
		}
	})
	if code := n.wait(); code != -1 {
		t.Errorf("exit code %d, want an end by the second signal", code)
	}
	n.start()
	n.ready()
	e, err := c.http(0).Get(t.Context(), "demo", "x")
	if err != nil || string(e.Value) != "1" {
		t.Errorf("after the restart: %v, %v", e, err)
	}
}

// After a signal the node serves for --drain-delay, while load balancers are told that it is not ready. systemd is
// told, too.
func TestServe_drains_before_it_stops_Both(t *testing.T) {
	tier.Long(t)
	tier.Both(t)
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "notify")
	systemd, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		t.Skipf("no sockets of this kind: %v", err)
	}
	defer systemd.Close()
	hears := func(want string) {
		t.Helper()
		text := make([]byte, 1000)
		for heard := ""; heard != want; {
			if err := systemd.SetReadDeadline(time.Now().Add(patience)); err != nil {
				t.Fatal(err)
			}
			n, err := systemd.Read(text)
			if err != nil {
				t.Fatalf("%s: %v", want, err)
			}
			heard = string(text[:n])
		}
	}
	c, n := one(t, "--drain-delay", "1h")
	n.within = []string{"env", "NOTIFY_SOCKET=" + socket}
	n.start()
	hears("READY=1")
	hears("STATUS=ready")
	if out, errs, code := c.conclave([]string{n.url()}, "health"); code != 0 || out != "ready\n" {
		t.Errorf("exit code %d: %s%s", code, out, errs)
	}
	n.signal(syscall.SIGTERM)
	hears("STOPPING=1")
	eventually(t, "it is not ready", func() bool {
		_, errs, code := c.conclave([]string{n.url()}, "health")
		return code == cli.ExitUnavailable && strings.Contains(errs, "draining")
	})
	if _, err := n.http1().Put(t.Context(), "demo", "x", 1, client.OpenSession(time.Hour)); err != nil {
		t.Errorf("it does not serve any more: %v", err)
	}
	if _, _, code := c.conclave([]string{n.url()}, "health", "--live"); code != 0 {
		t.Errorf("it counts as dead: exit code %d", code)
	}
}

// A node whose process may open few files used to answer nobody once connections had taken them all.
func TestRegression_ConnectionsLeaveFilesForOthers(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	_, n := one(t)
	n.within = []string{"sh", "-c", `ulimit -n 200 && exec "$0" "$@"`}
	n.start()
	n.ready()
	if log := n.log.String(); !strings.Contains(log, "open_files=200") || !strings.Contains(log, "connections=100") {
		t.Errorf("no warning that there are too few files: %s", log)
	}
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP("127.0.0.2")}}
	for range 300 {
		conn, err := d.Dial("tcp", n.http)
		if err != nil {
			t.Skipf("only some systems have all addresses of 127.0.0.0/8: %v", err)
		}
		defer conn.Close()
	}
	h := n.http1()
	defer h.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second) // the idle ones end after 10 s
	defer cancel()
	if _, err := h.Put(ctx, "demo", "x", 1, client.OpenSession(time.Hour)); err != nil {
		t.Errorf("a client at another address: %v", err)
	}
}
