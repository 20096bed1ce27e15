// Package job runs a command for a limited time, and ends every process that the command has started.
//
// Run returns only when none of them is left. On Unix, a watchdog process enforces the limit even while this one is
// stopped or killed. No process outside the job is signalled, except that a terminal's signals pass to this process's
// own group. The package knows nothing of locks or flags; `conclave lock` calls it.
//
// Run owns its goroutines. On Linux it collects every child of this process, so nothing else may wait for one meanwhile.
package job

import (
	"context"
	"crypto/rand"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	"conclave/cmd/conclave/internal/cli"
)

// The processes that outlive a command get the grace period, within these bounds, to finish or to leave its session. A
// shell waits neither for `> >(sort)` nor for `setsid server &`.
const (
	minSettle = 250 * time.Millisecond
	maxSettle = 5 * time.Second
)

// Mark is random text in a job's environment. It identifies the job's processes after their ancestors have died.
type Mark [26]byte

// NewMark returns a Mark that no other job has.
func NewMark() Mark { return Mark([]byte(rand.Text())) }

// Config describes a job.
type Config struct {
	Command  *exec.Cmd
	Mark     Mark                 // must occur in Command.Env
	Nested   bool                 // this process belongs to another job
	Left     func() time.Duration // how much longer the job may run; it may grow
	Grace    time.Duration        // between SIGTERM and SIGKILL
	Signals  <-chan os.Signal     // those that ask this process to end; they are forwarded
	OnCancel func()               // called if Run's context ends before the job does; it may block
	Warnings io.Writer
}

// Result says how a job has ended.
type Result struct {
	Code      int  // the exit code, as a shell reports it
	Expired   bool // the watchdog found that no time was left
	Interrupt Interrupt
}

// Interrupt says who has received the SIGINT that ended a job.
type Interrupt int

// The zero Interrupt means that there was none.
const (
	InterruptedHere Interrupt = iota + 1 // this process
	interruptedJob                       // only the job, because it had the terminal
)

// exit is the end of a job's command.
type exit struct {
	Result
	err error
}

// StartError means that the command did not start.
type StartError struct{ error }

func (e StartError) Unwrap() error { return e.error }

// Run runs a job, and stops it when ctx ends.
func Run(ctx context.Context, cfg Config) (result Result, err error) {
	dog, err := startWatchdog(ctx, cfg.Left, cfg.Grace)
	if err != nil {
		cli.PrintLine(cfg.Warnings, "warning: if this process is stopped, its command outlives the lease: %v", err)
	}
	defer func() { result.Expired = dog.stop() }()
	if ctx.Err() != nil {
		cfg.OnCancel()
		return result, context.Cause(ctx)
	}
	j, err := startJob(cfg, dog)
	if err != nil {
		return result, StartError{err}
	}
	s := supervisor{Config: cfg, job: j, dog: dog}
	s.run(ctx)
	return s.exit.Result, s.exit.err
}

// supervisor decides when a running job gets which signal.
type supervisor struct {
	Config
	job *job
	dog *watchdog

	exit          exit
	interrupted   bool             // this process has received SIGINT
	terminated    bool             // many programs take a second SIGTERM to mean "at once"
	settled, kill <-chan time.Time // nil until the command has ended; until the job is being stopped
	messages      sync.WaitGroup   // stderr may be a full pipe, and no signal may wait for that
}

func (s *supervisor) run(ctx context.Context) {
	defer s.messages.Wait()
	for done := ctx.Done(); ; {
		select {
		case sig := <-s.Signals:
			s.forward(sig)
		case <-done:
			done = nil
			s.messages.Go(s.OnCancel)
			s.stop()
		case s.exit = <-s.job.exited:
			settle := min(max(s.Grace, minSettle), maxSettle)
			if s.terminated || s.interrupted || s.exit.Interrupt != 0 {
				settle = minSettle
			}
			s.settled = time.After(settle)
		case <-s.settled:
			if !s.terminated {
				s.warn("the command has ended, so the processes that it left running are stopped: %s. To let one finish, "+
					"end the command with `wait $!`. To keep one running, start it with setsid; nohup is not enough", s.job.rest())
			}
			s.stop()
		case <-s.kill:
			s.job.signal(syscall.SIGKILL)
			s.kill = time.After(time.Second) // in case a process was missed
		case <-s.job.gone:
			if s.interrupted && s.exit.Code == SignalCode(os.Interrupt) {
				s.exit.Interrupt = InterruptedHere
			}
			return
		}
	}
}

func (s *supervisor) forward(sig os.Signal) {
	settling := s.settled != nil && !s.terminated && len(s.job.rest()) > 0
	s.job.signal(sig)
	s.interrupted = s.interrupted || sig == os.Interrupt
	if sig == syscall.SIGTERM {
		s.terminated = true
		s.dog.claimSIGTERM()
	}
	if settling { // work that is cut short is no success
		s.exit.Code = SignalCode(sig)
		s.stop()
	}
}

func (s *supervisor) stop() {
	if !s.terminated && s.dog.claimSIGTERM() {
		s.job.signal(syscall.SIGTERM)
	}
	s.terminated = true
	if s.kill == nil {
		s.kill = time.After(s.Grace)
		s.warn("no permission to stop %s; put sudo before conclave, not inside its command", s.job.denied())
	}
}

// warn prints nothing if there are no processes.
func (s *supervisor) warn(format string, processes []string) {
	if len(processes) > 0 {
		s.messages.Go(func() { cli.PrintLine(s.Warnings, "warning: "+format, strings.Join(processes, ", ")) })
	}
}

// SignalCode returns the exit code with which a shell reports death by a signal.
func SignalCode(sig os.Signal) int { return 128 + int(sig.(syscall.Signal)) }
