//go:build unix

package job

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"conclave/cmd/conclave/internal/cli"
)

// jobTerminal shares this process's terminal with a job, as a shell does. Only one process group can read a terminal.
// The job gets it at once if a person has typed the command alone. In a script or a pipeline others may need it, so the
// job gets it when it first uses it. The methods of a nil jobTerminal do nothing.
type jobTerminal struct {
	fd, own int           // the terminal; this process's group
	job     int           // the job's group; 0 before it has started
	wanted  bool          // the job should have the terminal while this process is in the foreground
	nested  bool          // this process belongs to another job
	modes   *unix.Termios // from before the job first had the terminal
	restore bool          // the command was killed, so it could not restore them
	stops   chan syscall.Signal
	end     func()
}

// openJobTerminal returns nil if this process has no terminal. attr is that of the command that is about to start.
func openJobTerminal(attr *syscall.SysProcAttr, nested bool) *jobTerminal {
	fd, err := unix.Open("/dev/tty", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	if !nested {
		// Under $(…) or tmux, the job would inherit an ignored SIGTTIN, and its reads would fail instead of stopping it.
		// A handled signal has its default action after exec.
		signal.Notify(make(chan os.Signal, 1), syscall.SIGTTIN)
	}
	t := &jobTerminal{fd: fd, own: syscall.Getpgrp(), nested: nested, stops: make(chan syscall.Signal), end: func() {}}
	t.wanted = t.own == os.Getpid() && t.heldBy(t.own) && cli.IsTerminal(os.Stdin) && cli.IsTerminal(os.Stdout)
	attr.Foreground, attr.Ctty = t.wanted, fd
	t.saveModes()
	return t
}

// share passes Ctrl-Z, fg and changes of the window's size on to the job, until close.
func (t *jobTerminal) share(j *job) {
	if t == nil {
		return
	}
	t.job = j.group
	signal.Ignore(syscall.SIGTTOU) // it would stop this process in the background. The job must not inherit this
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, syscall.SIGTSTP, syscall.SIGCONT, syscall.SIGWINCH)
	t.end = inBackground(func(ctx context.Context) {
		defer signal.Stop(signals)
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(scanEvery): // after Ctrl-C it is too late to find the session of a su
				j.scan()
			case sig := <-t.stops:
				t.followStop(sig)
			case sig := <-signals:
				if sig == syscall.SIGCONT {
					t.resume()
				} else {
					_ = syscall.Kill(-t.job, sig.(syscall.Signal))
				}
			}
		}
	})
}

// stopped reports that a signal has stopped the command.
func (t *jobTerminal) stopped(by syscall.Signal) {
	if t != nil {
		t.stops <- by
	}
}

// followStop gives the terminal to a job that waits for it. After Ctrl-Z it stops this process too, so that the shell
// takes over.
func (t *jobTerminal) followStop(by syscall.Signal) {
	waits := by == syscall.SIGTTIN || by == syscall.SIGTTOU
	t.wanted = t.wanted || waits
	inFront := t.heldBy(t.own) || t.heldBy(t.job)
	session, _ := unix.Getsid(0)
	noShell := session == t.own // as under ssh -t: nobody could type fg
	switch {
	case inFront && (waits || noShell && by == syscall.SIGTSTP):
		t.resume()
	case noShell:
	case waits && t.nested: // this asks the outer job for the terminal
		_ = syscall.Kill(-t.own, syscall.SIGTTIN)
	case waits || by == syscall.SIGTSTP || t.heldBy(t.job):
		t.move(t.job, t.own)
		_ = syscall.Kill(-t.own, syscall.SIGSTOP)
	}
}

func (t *jobTerminal) resume() {
	t.saveModes()
	if t.wanted {
		t.move(t.own, t.job)
	}
	_ = syscall.Kill(-t.job, syscall.SIGCONT)
}

func (t *jobTerminal) saveModes() {
	if t.modes == nil && t.wanted && t.heldBy(t.own) {
		if modes, err := unix.IoctlGetTermios(t.fd, getModes); err == nil {
			t.modes = modes
		}
	}
}

// exited takes the terminal back, so that Ctrl-C reaches this process. What a shell leaves in the background ignores it.
func (t *jobTerminal) exited() {
	if t != nil {
		t.move(t.job, t.own)
	}
}

// killed reports that a signal has ended the command. Like a shell, it takes SIGINT in the foreground for Ctrl-C.
func (t *jobTerminal) killed(by syscall.Signal) Interrupt {
	if t == nil {
		return 0
	}
	t.restore = true
	if by == syscall.SIGINT && t.heldBy(t.job) {
		return interruptedJob
	}
	return 0
}

// Raise ends this process by SIGINT, if there was one and the process has a terminal. A shell takes any exit code, even
// 130, to mean that Ctrl-C was handled, and continues its loop or script.
func (i Interrupt) Raise() {
	if i == 0 {
		return
	}
	terminal, err := os.Open("/dev/tty")
	if err != nil {
		return
	}
	terminal.Close()
	whom := os.Getpid()
	if i == interruptedJob {
		whom = 0 // this process's group, which the terminal would have signalled
	}
	signal.Reset(os.Interrupt)
	_ = syscall.Kill(whom, syscall.SIGINT)
	if !signal.Ignored(os.Interrupt) {
		time.Sleep(time.Second) // another thread may get the signal
	}
}

// close takes the terminal back.
func (t *jobTerminal) close() {
	if t == nil {
		return
	}
	t.end()
	t.move(t.job, t.own)
	if t.restore && t.modes != nil {
		holder, err := unix.IoctlGetInt(t.fd, unix.TIOCGPGRP)
		if err == nil && errors.Is(syscall.Kill(-holder, 0), syscall.ESRCH) { // an interactive shell has passed it on
			t.move(holder, t.own)
		}
		if t.heldBy(t.own) {
			_ = unix.IoctlSetTermios(t.fd, setModes, t.modes) // the terminal may be gone
		}
	}
	unix.Close(t.fd)
}

func (t *jobTerminal) heldBy(group int) bool {
	holder, err := unix.IoctlGetInt(t.fd, unix.TIOCGPGRP)
	return err == nil && holder == group
}

// move gives the terminal to a group, if the group from has it.
func (t *jobTerminal) move(from, to int) {
	if t.heldBy(from) {
		_ = unix.IoctlSetPointerInt(t.fd, unix.TIOCSPGRP, to) // the terminal may be gone
	}
}
