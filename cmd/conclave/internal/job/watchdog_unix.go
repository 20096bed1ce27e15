//go:build unix

package job

import (
	"bytes"
	"context"
	bin "encoding/binary"
	"errors"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"conclave/cmd/conclave/internal/cli"
)

// watchdogArg makes this binary a watchdog. It is checked in init, so that a test's binary can be one too.
const watchdogArg = "__watchdog"

// scanEvery limits how often the watchdog records the job's processes. After kill -9 of `conclave lock`, nothing else
// identifies one that has left the group and cleared its environment.
const scanEvery = 500 * time.Millisecond

func init() {
	if len(os.Args) == 2 && os.Args[1] == watchdogArg {
		runWatchdog(os.NewFile(3, "sigterm"))
		os.Exit(0)
	}
}

// watchdog is a process that ends a job when its lease does. `conclave lock` cannot do that itself while it is stopped,
// by SIGSTOP, Ctrl-Z or a debugger. A nil watchdog does nothing.
type watchdog struct {
	left     func() time.Duration
	lost     <-chan struct{}
	grace    time.Duration
	process  *exec.Cmd
	input    io.Writer    // takes jobLease messages
	output   bytes.Buffer // not empty if it has begun to end the job; complete once the process has ended
	sigterm  *os.File     // a pipe with one byte: the process that reads it sends the job's only SIGTERM
	stopFeed func()
}

// jobLease is a message to the watchdog. End is a reading of systemClock, so a delayed message extends nothing.
type jobLease struct {
	Scope      jobScope
	End, Grace time.Duration
}

// startWatchdog takes a context that ends when the job must stop.
func startWatchdog(held context.Context, left func() time.Duration, grace time.Duration) (*watchdog, error) {
	self, err := ownBinary()
	if err != nil {
		return nil, err
	}
	sigterm, fill, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer fill.Close()
	_, _ = fill.Write([]byte{0}) // a new pipe has room for it

	process := exec.CommandContext(context.WithoutCancel(held), self, watchdogArg)
	w := &watchdog{left: left, lost: held.Done(), grace: grace, process: process, sigterm: sigterm, stopFeed: func() {}}
	process.SysProcAttr, process.Stdout, process.ExtraFiles = cli.ChildAttr(), &w.output, []*os.File{sigterm}
	w.input, err = process.StdinPipe()
	if err == nil {
		err = process.Start()
	}
	if err != nil {
		sigterm.Close()
		return nil, err
	}
	return w, nil
}

func (w *watchdog) running() *os.Process {
	if w == nil {
		return nil
	}
	return w.process.Process
}

// watch describes the job, and then passes on each renewal and the context's end, until the next watch or stop.
func (w *watchdog) watch(scope jobScope) {
	if w == nil {
		return
	}
	w.stopFeed()
	send := func(end time.Duration) {
		_ = bin.Write(w.input, bin.NativeEndian, jobLease{scope, end, w.grace}) // somebody may have killed it
	}
	now, left := systemClock(), w.left() // in this order, a pause between them cannot extend the lease
	send(now + left)
	w.stopFeed = inBackground(func(ctx context.Context) {
		for {
			select {
			case <-ctx.Done():
				return
			case <-w.lost:
				send(0)
				return
			case <-time.After(min(left/8+time.Millisecond, time.Second)):
			}
			now, left = systemClock(), w.left()
			if left <= 0 {
				send(0)
				return
			}
			send(now + left)
		}
	})
}

// claimSIGTERM returns true if the watchdog has not sent SIGTERM to the job, and keeps it from doing so.
func (w *watchdog) claimSIGTERM() bool { return w == nil || takeByte(w.sigterm) }

// stop ends the watchdog, and reports whether it has interrupted the job.
func (w *watchdog) stop() (fired bool) {
	if w == nil {
		return false
	}
	_ = w.process.Process.Kill() // it may have ended
	_ = w.process.Wait()
	w.stopFeed()
	w.sigterm.Close()
	return w.output.Len() > 0
}

// runWatchdog is the watchdog's process. Its input ends if `conclave lock` dies; it then kills the job at once.
func runWatchdog(sigterm *os.File) {
	signal.Ignore(syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGPIPE)
	var (
		lease   jobLease
		j       jobMembers
		scanned = time.Now()
	)
	next := func() bool {
		previous := lease.Scope
		if bin.Read(os.Stdin, bin.NativeEndian, &lease) != nil {
			j.scope.Reaper = 0 // it has died, so its pid may be reused
			return false
		}
		if lease.Scope != previous {
			j.scope = lease.Scope
		}
		if time.Since(scanned) > scanEvery {
			j.scan()
			scanned = time.Now()
		}
		return true
	}
	if !next() {
		return
	}
	defer j.signal(syscall.SIGKILL)
	for awaitInput(lease.End) {
		if !next() {
			return
		}
	}
	_, _ = os.Stdout.WriteString("expired\n") // first, because the job may answer SIGTERM with the exit code 0
	if j.running() && takeByte(sigterm) {
		j.signal(syscall.SIGTERM)
	}
	for end := systemClock() + lease.Grace; awaitInput(end); {
		if !next() {
			return
		}
	}
}

// awaitInput returns false if there is nothing to read at the deadline. Input that is waiting counts even after it, so
// a watchdog that was slow itself misses no renewal.
func awaitInput(deadline time.Duration) bool {
	for {
		left := min(max(deadline-systemClock(), 0), time.Second) // timeouts stop while the machine sleeps
		n, err := unix.Poll([]unix.PollFd{{Fd: 0, Events: unix.POLLIN}}, int(left.Milliseconds())+1)
		if n > 0 || left == 0 && !errors.Is(err, syscall.EINTR) {
			return n > 0
		}
	}
}

func takeByte(pipe *os.File) bool {
	n, _ := pipe.Read(make([]byte, 1))
	return n == 1
}

// systemClock reads a monotonic clock that all processes share.
func systemClock() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(leaseClock, &now) // the clock exists
	return time.Duration(now.Nano())
}
