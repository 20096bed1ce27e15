package e2e

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"conclave/client"
	"conclave/internal/tier"
)

// lockRun is a process that runs `conclave lock`, with its output.
type lockRun struct {
	t   *testing.T
	cmd *exec.Cmd
	out lockedBuffer
}

func (r *lockRun) start(n *testNode) {
	r.t.Helper()
	r.cmd.Dir = r.t.TempDir()
	r.cmd.Env = append(os.Environ(), "CONCLAVE_SERVER="+n.url(), "CONCLAVE_CA="+n.ca, "TERM=dumb", "HISTFILE=",
		"PATH="+filepath.Dir(binary)+":"+os.Getenv("PATH"))
	if err := r.cmd.Start(); err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { r.cmd.Process.Kill(); r.cmd.Process.Wait() })
}

// prints waits for a pattern in the output, and returns its last group.
func (r *lockRun) prints(pattern string) string {
	r.t.Helper()
	var found []string
	re := regexp.MustCompile(pattern)
	if !within(patience, func() bool { found = re.FindStringSubmatch(r.out.String()); return found != nil }) {
		r.t.Fatalf("got %q, want %s", r.out.String(), pattern)
	}
	return found[len(found)-1]
}

// processEnds waits until a process runs no more. Its parent need not have collected it.
func processEnds(t *testing.T, pid any) {
	t.Helper()
	eventually(t, fmt.Sprint("the end of process ", pid), func() bool { return !processRuns(pid) })
}

func processRuns(pid any) bool {
	stat, err := os.ReadFile(fmt.Sprint("/proc/", pid, "/stat"))
	return err == nil && !strings.Contains(string(stat), ") Z ")
}

func TestLock_the_whole_job(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, n := one(t)
	n.start()
	n.ready()
	n.openRoom("jobs")
	h := c.http(0)
	// start runs a script whose child does the work, and returns that child's process id.
	start := func(t *testing.T, key, trap string, flags ...string) (*lockRun, string) {
		t.Parallel()
		work := trap + `echo worker $$.; until [ -e done ] || [ $((i += 1)) -gt 2400 ]; do sleep 0.05; done`
		args := append(append([]string{"lock", "jobs", key}, flags...), "--", "sh", "-c", `sh -c "$0"; true`, work)
		r := &lockRun{t: t, cmd: exec.Command(binary, args...)}
		r.cmd.Stdout, r.cmd.Stderr, r.cmd.SysProcAttr = &r.out, &r.out, &syscall.SysProcAttr{Setsid: true}
		r.start(n)
		return r, r.prints(`worker (\d+)\.`)
	}
	for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGQUIT, syscall.SIGKILL} {
		t.Run("ends after "+unix.SignalName(sig), func(t *testing.T) {
			r, worker := start(t, sig.String(), "trap exit INT QUIT; ")
			r.cmd.Process.Signal(sig)
			processEnds(t, worker)
			processEnds(t, r.cmd.Process.Pid)
		})
	}
	t.Run("is killed when the lock is lost", func(t *testing.T) {
		r, worker := start(t, "lost", `trap "" TERM; `, "--ttl", "6s", "--grace", "50ms")
		if err := h.Break(t.Context(), "jobs", "lost"); err != nil {
			t.Fatal(err)
		}
		processEnds(t, worker)
		processEnds(t, r.cmd.Process.Pid)
	})
	t.Run("keeps the lock until it has ended", func(t *testing.T) {
		r, _ := start(t, "kept", `trap "echo cleaning" TERM; `, "--ttl", "1h", "--grace", "1h")
		r.cmd.Process.Signal(syscall.SIGTERM)
		r.prints("cleaning")
		if _, err := h.Put(t.Context(), "jobs", "kept", 1); !errors.Is(err, client.ErrLocked) {
			t.Errorf("while the job cleans up: got %v, want locked", err)
		}
		os.WriteFile(filepath.Join(r.cmd.Dir, "done"), nil, 0o600)
		processEnds(t, r.cmd.Process.Pid)
		if _, err := h.Put(t.Context(), "jobs", "kept", 1); err != nil {
			t.Errorf("afterwards: %v", err)
		}
	})
	t.Run("names what it stops when the command has ended", func(t *testing.T) {
		t.Parallel()
		r := &lockRun{t: t, cmd: exec.CommandContext(t.Context(), binary, "lock", "jobs", "left", "--grace=0", "--",
			"sh", "-c", "nohup sleep 600 >/dev/null 2>&1 & echo worker $!.")}
		r.cmd.Stdout, r.cmd.Stderr, r.cmd.SysProcAttr = &r.out, &r.out, &syscall.SysProcAttr{Setsid: true}
		r.start(n)
		worker := r.prints(`worker (\d+)\.`)
		r.prints(`are stopped: \w+ \(pid ` + worker + `\).*setsid`)
		processEnds(t, worker)
	})
	t.Run("ignores a hangup under nohup", func(t *testing.T) {
		t.Parallel()
		r := &lockRun{t: t, cmd: exec.CommandContext(t.Context(), "nohup", binary, "lock", "jobs", "hangup", "--",
			"sh", "-c", "kill -HUP $PPID $$; echo survived")}
		r.cmd.Stdout, r.cmd.Stderr, r.cmd.SysProcAttr = &r.out, &r.out, &syscall.SysProcAttr{Setsid: true}
		r.start(n)
		r.prints("survived")
	})
	for name, rest := range map[string]string{"alone": "", "piped": " | cat"} {
		t.Run("uses the terminal "+name, func(t *testing.T) {
			t.Parallel()
			r, keys := interactiveShell(t, n)
			fmt.Fprintf(keys,
				"conclave lock jobs %s --ttl 1h -- sh -c 'echo job $PPID.; while read x; do echo got-$x; done'%s\n",
				name, rest)
			holder := r.prints(`job (\d+)\.`)
			for _, step := range [][2]string{
				{"one\n", "got-one"}, {"\x1a", "Stopped"}, {"fg\n", `(?s)Stopped.*fg.*conclave`}, {"two\n", "got-two"},
			} {
				io.WriteString(keys, step[0])
				r.prints(step[1])
			}
			io.WriteString(keys, "\x03")
			processEnds(t, holder)
			if _, err := h.Put(t.Context(), "jobs", name, 1); err != nil {
				t.Errorf("after Ctrl-C: %v", err)
			}
		})
	}
}

// openTerminal returns both ends of a new pseudo-terminal. The caller closes the second.
func openTerminal(t *testing.T) (keys, terminal *os.File) {
	keys, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if _, noBash := exec.LookPath("bash"); err != nil || noBash != nil {
		t.Skip("this test needs bash and pseudo-terminals")
	}
	t.Cleanup(func() { keys.Close() })
	number, err := unix.IoctlGetInt(int(keys.Fd()), unix.TIOCGPTN)
	if err := errors.Join(err, unix.IoctlSetPointerInt(int(keys.Fd()), unix.TIOCSPTLCK, 0)); err != nil {
		t.Fatal(err)
	}
	terminal, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	return keys, terminal
}

// interactiveShell starts bash on a terminal of its own, and returns the keyboard.
func interactiveShell(t *testing.T, n *testNode) (*lockRun, io.Writer) {
	keys, terminal := openTerminal(t)
	defer terminal.Close()
	r := &lockRun{t: t, cmd: exec.Command("env", "LC_ALL=C", "PS1=prompt:", "bash", "--norc", "--noediting", "-i")}
	r.cmd.Stdin, r.cmd.Stdout, r.cmd.Stderr = terminal, terminal, terminal
	r.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	r.start(n)
	go io.Copy(&r.out, keys) // until the shell has ended
	r.prints("prompt:")
	return r, keys
}

func TestLock_names_what_is_wrong_with_a_script(t *testing.T) {
	script, nobody := filepath.Join(t.TempDir(), "job"), freeAddr(t)
	for text, want := range map[string]string{
		"#!/bin/sh\r\n": "usage: .*CRLF", "#!/usr/bin/env bash\r\n": "usage: .*CRLF", "#!/bin/sh -e\r\n": "usage: .*CRLF",
		"\ufeff#!/bin/sh\n":      "usage: .*byte-order mark",
		"#!/usr/bin/perl -w\r\n": "unavailable", "#!/bin/sh\n": "unavailable", // these get as far as the servers
	} {
		if err := os.WriteFile(script, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
		out, _ := inProcess(t, "lock", "r", "k", "--server", nobody, "--patience", "0", "--wait", "0", "--", script)
		if !regexp.MustCompile("^" + want).MatchString(out) {
			t.Errorf("%q: got %s, want %s", text, out, want)
		}
	}
}
