package e2e

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"conclave/internal/tier"
)

// jobOutcome is what a user sees of a job.
type jobOutcome struct {
	Output   string // ends with the exit status
	File     string // the content of the file "out", once the lock is free
	Survives bool   // the process whose id is in the file "pid"
}

// everydayJobs are lines for bash. Those with an outcome are the differences that the help of lock lists, except for a
// lost lock, which flock does not know.
var everydayJobs = map[string]struct {
	line    string
	differs *jobOutcome
}{
	"arguments":    {line: `LOCK printf '[%s]' 'a b' '' --help -- '*'`},
	"environment":  {line: `umask 027; X=1 LOCK sh -c 'echo $X; umask; test "$PWD" = "$0"' "$PWD"`},
	"failure":      {line: `LOCK sh -c 'echo no >&2; exit 42'`},
	"code130":      {line: `for i in 1 2; do LOCK sh -c 'echo run; exit 130'; done`},
	"killed":       {line: `LOCK sh -c 'kill -KILL $$'`},
	"filter":       {line: `seq 20000 | LOCK sort -rn | tail -n 1`},
	"unread":       {line: `seq 3 | { LOCK sh -c 'read x'; cat; }`},
	"brokenpipe":   {line: `set -o pipefail; LOCK yes | head -n 1`},
	"redirection":  {line: `LOCK cat <<<text >out`},
	"descriptors":  {line: `LOCK sh -c 'echo three >&3; echo nine >&9' 3>out 9>&1`},
	"isatty":       {line: `LOCK sh -c 'test -t 0; echo $?; test -t 1'`},
	"stty":         {line: `LOCK stty -echo; stty | grep -c -w -e -echo`},
	"prompt":       {line: `LOCK sh -c 'read x; echo got $x'`},
	"nestedprompt": {line: `LOCK INNER sh -c 'read x; echo got $x'`},
	"captured":     {line: `trap '' TTIN TTOU; x=$(LOCK INNER head -n 1); echo got $x`},
	"parallel":     {line: `LOCK sh -c 'seq 4 | xargs -P4 -n1 echo | sort >out & wait'`},
	"substitution": {line: `LOCK bash -c 'seq 3 > >(sleep 0.5; sort -r >out)'`},
	"timeout":      {line: `LOCK timeout 0.05 sleep 60`},
	"nohup":        {line: `nohup LOCK sh -c 'kill -HUP $$; echo alive' >out 2>&1 </dev/null`},
	"daemon":       {line: `LOCK sh -c 'DAEMON'`},
	"owndaemon":    {line: `LOCK sh -c 'DAEMON; kill $(cat pid); GONE'`},
	"latedaemon":   {line: `LOCK sh -c 'DAEMON; (sleep 0.1; kill $(cat pid); GONE; echo stopped >out) &'`},
	"background": {
		`CONCLAVE_GRACE=0 LOCK sh -c 'nohup sleep 60 3<&- >/dev/null & echo $! >pid' 2>/dev/null`,
		&jobOutcome{Output: "status 0."},
	},
	"sigterm": {`LOCK sh -c 'TRAP' TERM`, &jobOutcome{Output: "status 7."}},
	"sigusr1": {`LOCK sh -c 'TRAP' USR1`, &jobOutcome{Output: "status 7."}},
	"sigusr2": {`LOCK sh -c 'TRAP' USR2`, &jobOutcome{Output: "status 7."}},
}

func TestLock_agrees_with_flock(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	_, n := one(t)
	n.start()
	n.ready()
	n.openRoom("jobs")
	for name, job := range everydayJobs {
		for _, mode := range []string{"cron", "script", "typed"} {
			t.Run(name+" "+mode, func(t *testing.T) {
				t.Parallel()
				// A container's init may collect no orphans, so under flock a zombie counts as gone.
				want := runEverydayJob(t, n, mode, job.line, "flock %s", `grep -qs "State:.[^Z]" /proc/$(cat pid)/status`)
				got := runEverydayJob(t, n, mode, job.line, "conclave lock jobs "+name+mode+"%s --", `test -e /proc/$(cat pid)`)
				if job.differs != nil {
					if want == *job.differs {
						t.Error("this is no difference from flock")
					}
					want = *job.differs
				}
				if diff := cmp.Diff(want, got); diff != "" {
					t.Errorf("%s (-want +got):\n%s", job.line, diff)
				}
			})
		}
	}
}

// runEverydayJob runs a line without a terminal (cron), with one (script), or also with job control (typed).
func runEverydayJob(t *testing.T, n *testNode, mode, line, lock, exists string) (outcome jobOutcome) {
	script := strings.NewReplacer(
		"LOCK", fmt.Sprintf(lock, "outer"), "INNER", fmt.Sprintf(lock, "inner"),
		"DAEMON", `setsid -f sh -c "echo \$\$ >pid; exec sleep 60" 3<&- >/dev/null 2>&1; until [ -s pid ]; do sleep 0.01; done`,
		"GONE", "while "+exists+"; do sleep 0.01; done",
		"TRAP", `exec 2>/dev/null; trap "exit 7" $0; kill -s $0 $PPID; while kill -0 $PPID; do sleep 0.01; done`,
	).Replace(line + "\nstatus=$?; flock outer true; echo status $status.")
	if mode == "typed" {
		script = "set -m; " + script
	}
	r := &lockRun{t: t, cmd: exec.CommandContext(t.Context(), "bash", "-c", script)}
	r.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: mode != "cron"}
	r.cmd.Stdin, r.cmd.Stdout, r.cmd.Stderr = strings.NewReader("input\n"), &r.out, &r.out
	if mode != "cron" {
		keys, terminal := openTerminal(t)
		defer terminal.Close()
		r.cmd.Stdin, r.cmd.Stdout, r.cmd.Stderr = terminal, terminal, terminal
		go func() { _, _ = io.Copy(&r.out, keys) }()
		fmt.Fprintln(keys, "input")
		r.prints("input\r\n")
	}
	r.start(n)
	outcome.Output = strings.TrimPrefix(r.prints(`(?s).*status \d+\.`), "input\r\n")
	file, _ := os.ReadFile(filepath.Join(r.cmd.Dir, "out"))
	outcome.File = string(file)
	if pid, err := os.ReadFile(filepath.Join(r.cmd.Dir, "pid")); err == nil {
		outcome.Survives = endSurvivor(string(pid))
	}
	return outcome
}

// endSurvivor kills a process that a job has left, and reports whether it was running.
func endSurvivor(id string) bool {
	var pid int
	_, err := fmt.Sscan(id, &pid)
	return err == nil && processRuns(pid) && syscall.Kill(pid, syscall.SIGKILL) == nil
}
