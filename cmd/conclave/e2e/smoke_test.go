package e2e

import (
	"errors"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"conclave/internal/tier"
)

// This is what runs on every platform that has a binary. It needs only Go, and sends no signal but a kill.
func TestSmoke(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	data := t.TempDir()
	d := startDev(t, "--data", data, "--restart", "1s", "--until-stdin-ends")
	run := func(wantCode int, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), binary, args...)
		cmd.Env = append(os.Environ(), "CONCLAVE_SERVER="+strings.Join(d.http, ","))
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != wantCode {
			t.Fatalf("conclave %v: %v, want the exit code %d\n%s", args, err, wantCode, out)
		}
		return strings.TrimSpace(string(out))
	}
	stop := func() {
		if err := errors.Join(d.input.Close(), <-d.done); err != nil {
			t.Fatalf("dev has ended with %v", err)
		}
	}
	run(0, "put", "demo", "seat", "free", "--string", "--lasting")
	run(0, "put", "demo", "seat", "ada", "--string", "--if-version", "1")
	run(1, "put", "demo", "seat", "bob", "--string", "--if-version", "1")
	run(0, "lock", "demo", "job", "--", binary, "put", "demo", "job", "1")

	leader := d.expect(`(n\d)  http://\S+  pid (\d+)  leads`)
	pid, _ := strconv.Atoi(leader[2])
	process, err := os.FindProcess(pid)
	if err != nil || process.Kill() != nil {
		t.Fatalf("the leader %s cannot be killed: %v", leader[1], err)
	}
	run(0, "put", "demo", "seat", "cy", "--string", "--if-version", "2")
	d.expect(leader[1] + ` is back`)

	stop()
	d = startDev(t, "--data", data, "--until-stdin-ends")
	for key, want := range map[string]string{"seat": `"cy"`, "job": "1"} {
		if got := run(0, "get", "demo", key, "--raw"); got != want {
			t.Errorf("after a restart, %s is %s, want %s", key, got, want)
		}
	}
	stop()
}
