package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"conclave/client"
	"conclave/internal/tier"
)

func TestLock_in_a_terminal(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, n := one(t)
	n.start()
	n.ready()
	n.openRoom("jobs")
	h := c.http(0)
	const sleeps = `echo job $PPID.; exec sleep 60`
	for name, job := range map[string]string{
		"sleeps":  `sh -c '` + sleeps + `'`,
		"prompts": `sh -c 'stty echo; ` + sleeps + `'`,
		"nested":  `conclave lock jobs inner$$ -- sh -c 'stty echo; ` + sleeps + `'`,
		"settles": `sh -c '(while [ -e /proc/$$ ]; do sleep 0.2; done; sleep 0.2; ` + sleeps + `) &'`,
	} {
		for _, shell := range []string{"source", "bash"} {
			t.Run("Ctrl-C ends a loop that "+name+" under "+shell, func(t *testing.T) {
				t.Parallel()
				r, keys := interactiveShell(t, n)
				loop := "for h in a b; do conclave lock jobs " + name + shell + " --ttl 1h -- " + job + "; done"
				if err := os.WriteFile(filepath.Join(r.cmd.Dir, "loop"), []byte(loop), 0o600); err != nil {
					t.Fatal(err)
				}
				fmt.Fprintln(keys, shell, "./loop")
				r.prints(`job \d+\.`)
				fmt.Fprint(keys, "\x03")
				if r.prints(`(?s)job \d+\..*?(prompt:|job \d)`) != "prompt:" {
					t.Fatalf("the loop continues: %s", &r.out)
				}
				fmt.Fprintln(keys, "echo status $?.")
				r.prints(`status 130\.`)
				if _, err := h.LockInfo(t.Context(), "jobs", name+shell); !errors.Is(err, client.ErrNotFound) {
					t.Errorf("the lock is still held: %v", err)
				}
			})
		}
	}
	t.Run("Ctrl-C ends a loop that waits", func(t *testing.T) {
		t.Parallel()
		if _, err := h.Lock(t.Context(), "busy", "k", client.OpenLasting()); err != nil {
			t.Fatal(err)
		}
		r, keys := interactiveShell(t, n)
		fmt.Fprintln(keys, "for h in a b; do conclave lock busy k --wait 1h -- true; done")
		eventually(t, "a waiter", func() bool {
			locks, _ := h.WhoLocks(t.Context(), "busy")
			return len(locks) == 1 && len(locks[0].Queue) == 1
		})
		fmt.Fprint(keys, "\x03")
		r.prints("(?s)done.*prompt:")
	})
	t.Run("a killed shell leaves the echo on", func(t *testing.T) {
		t.Parallel()
		r, keys := interactiveShell(t, n)
		fmt.Fprintln(keys, `conclave lock jobs shell --grace 0 -- env PS1='inner$$:' bash --norc; stty -a`)
		r.prints(`inner\d+:`)
		if err := h.Break(t.Context(), "jobs", "shell"); err != nil {
			t.Fatal(err)
		}
		if got := r.prints(`\s(-?echo)\s`); got != "echo" {
			t.Errorf("got %s", got)
		}
	})
}

func TestLock_a_job_under_su(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, n := one(t)
	n.start()
	n.ready()
	n.openRoom("jobs")
	h := c.http(0)
	// Only root may use the real ones. This one opens a session and waits, as they do.
	imitation := filepath.Join(t.TempDir(), "su")
	setsid, err := exec.LookPath("setsid")
	if err := errors.Join(err, os.Symlink(setsid, imitation)); err != nil {
		t.Fatal(err)
	}
	switchers := map[string]string{"imitation": imitation + " -fw sh"}
	if os.Getuid() == 0 {
		switchers["su"], switchers["runuser"] = "su nobody -s /bin/sh", "/sbin/runuser nobody -s /bin/sh"
	}
	for name, su := range switchers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			script := strings.ReplaceAll(`SU -c 'sleep 100 & echo left $!.; sleep 1.2'
				SU -c 'setsid -f sh -c "echo daemon \$\$.; exec sleep 100"; trap "" TERM; sleep 100 & echo job $!.; wait'`, "SU", su)
			r := &lockRun{t: t, cmd: exec.CommandContext(t.Context(), binary,
				"lock", "jobs", name, "--grace", "50ms", "--", "sh", "-c", script)}
			r.cmd.Stdout, r.cmd.Stderr, r.cmd.SysProcAttr = &r.out, &r.out, &syscall.SysProcAttr{Setsid: true}
			r.start(n)
			worker, others := r.prints(`job (\d+)\.`), []string{r.prints(`left (\d+)\.`), r.prints(`daemon (\d+)\.`)}
			if err := h.Break(t.Context(), "jobs", name); err != nil {
				t.Fatal(err)
			}
			processEnds(t, r.cmd.Process.Pid)
			if endSurvivor(worker) {
				t.Error("the work continues without the lock")
			}
			for _, other := range others {
				if !endSurvivor(other) {
					t.Errorf("process %s was ended too: %s", other, &r.out)
				}
			}
		})
	}
}
