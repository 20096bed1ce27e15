package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

func TestLock_a_job_ends_with_its_lease_while_the_wrapper_is_stopped(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	_, n := one(t)
	n.start()
	n.ready()
	n.openRoom("jobs")
	// stopped runs a job that handles SIGTERM with trap, and stops its wrapper. The wrapper forwards a signal only once
	// it has told the watchdog of the job.
	stopped := func(t *testing.T, key, grace, trap string) (r *lockRun, worker string) {
		t.Parallel()
		work := `trap "$0" TERM; trap "echo forwarded" INT; echo worker $$.
			until [ -e done ] || [ $((i += 1)) -gt 2400 ]; do sleep 0.05; done`
		r = &lockRun{t: t, cmd: exec.CommandContext(t.Context(), binary,
			"lock", "jobs", key, "--ttl", "6s", "--grace", grace, "--", "sh", "-c", work, trap)}
		r.cmd.Stdout, r.cmd.Stderr, r.cmd.SysProcAttr = &r.out, &r.out, &syscall.SysProcAttr{Setsid: true}
		r.start(n)
		worker = r.prints(`worker (\d+)\.`)
		r.cmd.Process.Signal(syscall.SIGINT)
		r.prints("forwarded")
		r.cmd.Process.Signal(syscall.SIGSTOP)
		return r, worker
	}
	for name, job := range map[string]struct{ grace, trap string }{"obeys": {"1h", "exit 0"}, "ignores": {"50ms", ""}} {
		t.Run("and "+name+" SIGTERM", func(t *testing.T) {
			r, worker := stopped(t, name, job.grace, job.trap)
			processEnds(t, worker)
			r.cmd.Process.Signal(syscall.SIGCONT)
			r.prints("lock on " + name + " lost")
			if code := cli.ExitStatus(r.cmd.Wait()); code == 0 {
				t.Errorf("exit code %d: %s", code, &r.out)
			}
		})
	}
	t.Run("and gets only one SIGTERM", func(t *testing.T) {
		r, _ := stopped(t, "once", "1h", "echo cleaning")
		r.prints("cleaning")
		r.cmd.Process.Signal(syscall.SIGCONT)
		r.prints("lock on once lost")
		r.cmd.Process.Signal(syscall.SIGINT)
		r.prints("(?s)lost.*forwarded")
		if err := os.WriteFile(filepath.Join(r.cmd.Dir, "done"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if r.cmd.Wait() == nil || strings.Count(r.out.String(), "cleaning") != 1 {
			t.Errorf("%v: %s", r.cmd.ProcessState, &r.out)
		}
	})
	t.Run("but not if the wrapper continues in time", func(t *testing.T) {
		t.Parallel()
		r := &lockRun{t: t, cmd: exec.CommandContext(t.Context(), binary, "lock", "jobs", "renewed", "--ttl", "6s", "--",
			"sh", "-c", "kill -STOP $PPID; kill -CONT $PPID; sleep 7")}
		r.cmd.Stdout, r.cmd.Stderr, r.cmd.SysProcAttr = &r.out, &r.out, &syscall.SysProcAttr{Setsid: true}
		r.start(n)
		if err := r.cmd.Wait(); err != nil {
			t.Errorf("%v: %s", err, &r.out)
		}
	})
	t.Run("by Ctrl-Z", func(t *testing.T) {
		t.Parallel()
		r, keys := interactiveShell(t, n)
		fmt.Fprintln(keys, `conclave lock jobs typed --ttl 6s -- sh -c 'echo job $$.; read x'`)
		worker := r.prints(`job (\d+)\.`)
		fmt.Fprint(keys, "\x1a")
		r.prints("Stopped")
		processEnds(t, worker)
		fmt.Fprintln(keys, "fg; echo code $?.")
		r.prints(`(?s)lock on typed lost.*code [13]\.`)
	})
}
