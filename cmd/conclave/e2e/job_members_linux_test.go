package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"conclave/internal/tier"
)

// lockWorker writes its pid to the file $1, and runs until the test's directory is removed. $2 handles SIGTERM.
const lockWorker = `exec 2>/dev/null; trap "$2" TERM; echo $$ >$1; echo $1 $$.
	while [ -e $1 ] && [ $((i += 1)) -lt 3000 ]; do sleep 0.2; done`

func TestLock_no_process_outlives_the_lock(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, n := one(t)
	n.start()
	n.ready()
	n.openRoom("jobs")
	h := c.http(0)
	work := filepath.Join(t.TempDir(), "work")
	if err := os.WriteFile(work, []byte(lockWorker), 0o600); err != nil {
		t.Fatal(err)
	}
	// Each script's stderr is a full pipe.
	start := func(t *testing.T, script string) *lockRun {
		t.Parallel()
		script = strings.NewReplacer("LOCK", "conclave lock --ttl 1h --grace 50ms jobs", "WORK", "sh "+work).Replace(script)
		r := &lockRun{t: t, cmd: exec.CommandContext(t.Context(), "sh", "-c", script)}
		r.cmd.Stdout, r.cmd.Stderr, r.cmd.SysProcAttr = &r.out, fullPipe(t), &syscall.SysProcAttr{Setsid: true}
		r.start(n)
		return r
	}
	lose := func(t *testing.T, key string) {
		if err := h.Break(t.Context(), "jobs", key); err != nil {
			t.Fatal(err)
		}
	}
	for key, command := range map[string]string{
		"grouped": `sh -c 'timeout 600 WORK job; true'`,
		"orphan":  `sh -c '(env -i timeout 600 WORK job &); sleep 600'`,
		"nested":  `LOCK inner --grace 1h -- sh -c 'timeout 600 WORK job; true'`,
	} {
		t.Run("broken "+key, func(t *testing.T) {
			worker := start(t, "exec LOCK "+key+" -- "+command).prints(`job (\d+)\.`)
			lose(t, key)
			processEnds(t, worker)
		})
	}
	t.Run("SIGTERM comes first", func(t *testing.T) {
		r := start(t, `exec LOCK term --grace 1h -- LOCK term2 --grace 1h -- sh -c 'timeout 600 WORK job "echo told"; true'`)
		r.prints(`job \d+\.`)
		lose(t, "term")
		r.prints("told")
	})
	t.Run("left behind", func(t *testing.T) {
		r := start(t, `exec LOCK left -- sh -c '(timeout 600 WORK job &) | head -n 1'`)
		processEnds(t, r.prints(`job (\d+)\.`))
	})
	t.Run("stopped at once", func(t *testing.T) {
		r := start(t, `exec LOCK stop --ttl 10s -- sh -c 'kill -STOP $PPID; timeout 600 WORK job; true'`)
		processEnds(t, r.prints(`job (\d+)\.`))
	})
	for _, how := range []string{"killed", "lost"} {
		t.Run(how+" among other processes", func(t *testing.T) {
			r := start(t, `timeout 600 WORK other exit & exec LOCK `+how+
				` -- sh -c 'setsid WORK daemon exit & timeout 600 WORK job; true'`)
			worker, others := r.prints(`job (\d+)\.`), []string{r.prints(`other (\d+)\.`), r.prints(`daemon (\d+)\.`)}
			if how == "killed" {
				_ = r.cmd.Process.Kill()
			} else {
				lose(t, how)
			}
			processEnds(t, worker)
			for _, other := range others {
				if !processRuns(other) {
					t.Errorf("process %s was ended too: %s", other, &r.out)
				}
			}
		})
	}
}

// fullPipe returns a file on which every write blocks until the test ends.
func fullPipe(t *testing.T) *os.File {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close(); w.Close() })
	size, err := unix.FcntlInt(w.Fd(), unix.F_GETPIPE_SZ, 0)
	if err == nil {
		_, err = w.Write(make([]byte, size))
	}
	if err != nil {
		t.Fatal(err)
	}
	return w
}
