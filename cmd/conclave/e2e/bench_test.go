package e2e

import (
	"bufio"
	"bytes"
	"encoding/json"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/load"
	"conclave/internal/tier"
)

func TestBench_by_its_command_line(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := startCluster(t, 1)
	equal := func(t *testing.T, what string, got, want int64) {
		t.Helper()
		if got != want {
			t.Errorf("%s: %d, want %d", what, got, want)
		}
	}
	t.Run("watch", func(t *testing.T) { benchWatchAddsUp(t, c) })
	t.Run("join", func(t *testing.T) {
		r := benchJSON(t, c, "join", "--connections", "8", "--rooms", "2", "--duration", "100ms", "--warm-up", "0s")
		want := 8 * r.Counts["rounds"]
		for _, o := range r.Operations {
			equal(t, o.Operation, o.Count, want)
		}
		equal(t, "came back", r.Counts["resumed"]+r.Counts["rejoined"], want)
		if len(r.Operations) != 4 || want == 0 {
			t.Errorf("got %+v", r)
		}
	})
	t.Run("ephemeral", func(t *testing.T) {
		r := benchJSON(t, c, "ephemeral", "--clients", "2", "--peers", "3", "--duration", "400ms", "--warm-up", "100ms")
		equal(t, "revisions", r.Counts["revisions"], r.Counts["puts"])
	})
	for _, args := range []string{"tally", "tally --plain", "object", "lock --quiet-room"} {
		t.Run("crowd "+args, func(t *testing.T) {
			t.Parallel()
			line := strings.Fields("bench crowd --json --people 12 --over 100ms --load " + args)
			stdout, stderr, code := c.conclave(c.urls(0), line...)
			var r load.PollReport
			if err := json.Unmarshal([]byte(stdout), &r); err != nil || code != 0 {
				t.Fatalf("exit code %d, %v: %s", code, err, stderr)
			}
			if r.People != 12 || r.JoinBytes == 0 || r.VoteBytes == 0 || r.MostBytes < r.JoinBytes+r.VoteBytes ||
				(r.QuietP99BeforeMs > 0) != strings.Contains(args, "quiet") {
				t.Errorf("got %+v", r)
			}
		})
	}
	t.Run("what no run can do ends it", func(t *testing.T) {
		_, stderr, code := c.conclave(c.urls(0), "bench", "put", "--connections", "2", "--profile", "100ms", "--size", "2000", "--prefix", "too-large")
		if code != cli.ExitRefused || !strings.HasPrefix(stderr, "limit_exceeded") {
			t.Errorf("exit code %d, %s", code, stderr)
		}
		noRooms(t, c, "too-large")
	})
	t.Run("Ctrl-C", func(t *testing.T) { benchInterrupted(t, c) })
}

// benchJSON runs a workload by its command line.
func benchJSON(t *testing.T, c *testCluster, args ...string) *load.Report {
	t.Helper()
	prefix := "cli-" + args[0]
	stdout, stderr, code := c.conclave(c.urls(0), append([]string{"bench", "--json", "--prefix", prefix}, args...)...)
	if code != 0 {
		t.Fatalf("bench %v: exit code %d: %s", args, code, stderr)
	}
	r := new(load.Report)
	if err := json.Unmarshal([]byte(stdout), r); err != nil {
		t.Fatalf("%v in %s", err, stdout)
	}
	if r.Workload != args[0] || r.Interrupted {
		t.Errorf("got %+v", r)
	}
	for _, o := range r.Operations {
		l := o.Latency
		if len(o.Errors) > 0 ||
			o.Count > 0 && !(0 < l.P50 && l.P50 <= l.P90 && l.P90 <= l.P99 && l.P99 <= l.P999 && l.P999 <= l.Max) {
			t.Errorf("got %+v", o)
		}
	}
	noRooms(t, c, prefix)
	return r
}

// noRooms checks that a run has ended the rooms that it made.
func noRooms(t *testing.T, c *testCluster, prefix string) {
	t.Helper()
	page, err := c.http(0).Rooms(t.Context(), client.Prefix(prefix), client.Limit(10))
	if err != nil || len(page.Rooms) > 0 {
		t.Errorf("rooms that are left: %v, %v", page, err)
	}
}

func benchWatchAddsUp(t *testing.T, c *testCluster) {
	for _, rate := range []string{"0", "100"} {
		r := benchJSON(t, c, "watch", "--subscribers", "6", "--rooms", "2", "--rate", rate, "--duration", "400ms", "--warm-up", "100ms", "--patience", "60s")
		n := r.Counts
		if got, want := n["delivered"]+n["gaps"]+n["skipped"]+n["undelivered"], 3*n["published"]; got != want {
			t.Errorf("rate %s: %d changes for subscribers are accounted for, want %d: %v", rate, got, want, n)
		}
		if n["gaps"] != 0 || n["doubles"] != 0 || n["undelivered"] != 0 {
			t.Errorf("rate %s: got %v", rate, n)
		}
	}
}

// A run that Ctrl-C ends prints its results, and ends its rooms.
func benchInterrupted(t *testing.T, c *testCluster) {
	cmd := exec.Command(binary, "bench", "put", "--connections", "2", "--rooms", "1", "--warm-up", "0s", "--duration", "1h",
		"--progress", "--json", "--prefix", "interrupted", "--server", c.urls(0)[0])
	var out bytes.Buffer
	cmd.Stdout, cmd.SysProcAttr = &out, cli.ChildAttr()
	progress, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Process.Kill()
	killer := time.AfterFunc(2*patience, func() { cmd.Process.Kill() })
	defer killer.Stop()
	var lines []string
	for s, told := bufio.NewScanner(progress), false; s.Scan(); {
		lines = append(lines, s.Text())
		if !told && strings.Contains(s.Text(), " p99 ") { // something was measured
			told = true
			if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := cmd.Wait(); err != nil {
		t.Fatalf("%v: %s", err, strings.Join(lines, "\n"))
	}
	var r load.Report
	if err := json.Unmarshal(out.Bytes(), &r); err != nil {
		t.Fatal(err)
	}
	if !r.Interrupted || r.Operations[0].Count == 0 || r.Seconds <= 0 || r.Seconds >= 3600 {
		t.Errorf("got %+v", r)
	}
	noRooms(t, c, "interrupted")
}

// Wrong flags are refused by name, before any request.
func TestBench_refuses_bad_flags(t *testing.T) {
	for _, tt := range []struct{ args, names string }{
		{"", "want one of put, get"},
		{"put --connections 0", "--connections is 0"},
		{"put --connections 1000000", "--connections"},
		{"put --in-flight 0", "--in-flight is 0"},
		{"put --in-flight 5000", "--in-flight"},
		{"put --rooms 0", "--rooms is 0"},
		{"put --size 1", "--size is 1"},
		{"put --size 2000000", "--size"},
		{"put --rate -1", "--rate is -1"},
		{"put --rate NaN", "--rate is NaN"},
		{"put --duration 0s", "--duration is 0s"},
		{"put --duration 25h", "--duration"},
		{"put --warm-up -1s", "--warm-up is -1s"},
		{"put --patience 0s", "--patience is 0s"},
		{"put --profile=", "--profile"},
		{"put extra", "extra"},
		{"cas --keys 0", "--keys is 0"},
		{"txn --puts 0", "--puts is 0"},
		{"txn --puts 129", "--puts is 129"},
		{"lock --hot --in-flight 2", "--in-flight is 2"},
		{"mixed --mix put=-1", "--mix: put=-1"},
		{"mixed --mix jump=1", `--mix: there is no "jump"`},
		{"mixed --mix put=0", "--mix: want at least one"},
		{"watch --subscribers 0", "--subscribers is 0"},
		{"watch --size 20", "--size is 20"},
		{"join --connections 0", "--connections is 0"},
		{"crowd --people 0", "--people is 0"},
		{"crowd --load quiz", "want tally, object or lock"},
		{"ephemeral --rate 0", "--rate is 0"},
		{"ephemeral --clients 0", "--clients is 0"},
		{"ephemeral --peers 0", "--peers is 0"},
	} {
		t.Run(tt.args, func(t *testing.T) {
			var out, errs bytes.Buffer
			args := append([]string{"bench", "--server", "http://127.0.0.1:1"}, strings.Fields(tt.args)...)
			if code := run(t.Context(), args, strings.NewReader(""), &out, &errs); code != cli.ExitUsage ||
				!strings.Contains(errs.String(), tt.names) {
				t.Errorf("exit code %d, want %d and %q: %s", code, cli.ExitUsage, tt.names, errs.String())
			}
		})
	}
}
