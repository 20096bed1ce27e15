//go:build unix

package job

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"sync"
	"syscall"
	"time"

	"conclave/cmd/conclave/internal/cli"
)

// job is a command with all processes that it starts.
type job struct {
	jobMembers
	group   int
	helpers [2]*os.Process // the guard and the watchdog; each may be nil
	exited  chan exit      // receives the command's end
	gone    chan struct{}  // closed after that, when the job has no process left
}

// startJob starts a command in a new process group.
func startJob(cfg Config, dog *watchdog) (*job, error) {
	child := cfg.Command
	j := &job{exited: make(chan exit), gone: make(chan struct{})}
	started := make(chan error)
	go func() {
		defer close(j.gone)
		// Linux sends the signal for a parent's death when the thread ends that has started the child.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		shell, guard, dismiss := startGuard()
		defer dismiss()
		child.SysProcAttr, child.WaitDelay = jobAttr(), time.Second
		terminal := openJobTerminal(child.SysProcAttr, cfg.Nested)
		defer terminal.close()
		own := make(chan os.Signal, 8)
		signal.Notify(own, syscall.SIGUSR1, syscall.SIGUSR2)
		defer signal.Stop(own)
		j.helpers = [2]*os.Process{shell, dog.running()}
		j.scope = newJobScope(cfg.Mark, j.helpers)
		dog.watch(j.scope) // this process may be stopped or killed as soon as the command runs
		if err := child.Start(); err != nil {
			started <- err
			return
		}
		j.group = child.Process.Pid
		guard(j.group)
		j.scope.Group = int64(j.group)
		dog.watch(j.scope)
		terminal.share(j)
		started <- nil
		stop := inBackground(func(ctx context.Context) { forward(ctx, own, child.Process) })
		end := j.awaitCommand(terminal)
		stop()
		j.exited <- end
		j.awaitRest()
		_ = child.Wait() // only frees what Start has taken: awaitCommand has the status
	}()
	if err := <-started; err != nil {
		<-j.gone
		return nil, err
	}
	return j, nil
}

// forward sends signals to the command alone. Their meaning is its own, and they would kill its children.
func forward(ctx context.Context, signals <-chan os.Signal, command *os.Process) {
	for {
		select {
		case <-ctx.Done():
			return
		case sig := <-signals:
			_ = command.Signal(sig) // it may have ended
		}
	}
}

// awaitCommand waits for the end of the command. Meanwhile it collects the orphans that end.
func (j *job) awaitCommand(terminal *jobTerminal) exit {
	for whom := collectable(j.group); ; {
		pid, status, err := j.collect(whom, syscall.WUNTRACED)
		switch {
		case errors.Is(err, syscall.EINTR):
		case errors.Is(err, syscall.ECHILD) && whom < 0: // the command has left its group
			whom = j.group
		case err != nil:
			return exit{err: fmt.Errorf("wait for the command: %w", err)}
		case pid != j.group:
		case status.Signaled():
			j.keepSessions()
			return exit{Result: Result{Code: SignalCode(status.Signal()), Interrupt: terminal.killed(status.Signal())}}
		case status.Exited():
			terminal.exited()
			return exit{Result: Result{Code: status.ExitStatus()}}
		default:
			terminal.stopped(status.StopSignal())
		}
	}
}

// awaitRest waits until the job has ended. No system call waits for processes that are not children, so it polls.
func (j *job) awaitRest() {
	for {
		if pid, _, _ := j.collect(collectable(j.group), syscall.WNOHANG); pid > 0 {
			continue
		}
		if !j.running() {
			return
		}
		time.Sleep(25 * time.Millisecond)
	}
}

// collect waits for a child. A helper that has ended is released, so that nothing signals its pid or waits for it again.
func (j *job) collect(whom, options int) (pid int, status syscall.WaitStatus, err error) {
	pid, err = syscall.Wait4(whom, &status, options, nil)
	for _, helper := range j.helpers {
		if err == nil && helper != nil && helper.Pid == pid && (status.Exited() || status.Signaled()) {
			_ = helper.Release()
		}
	}
	return pid, status, err
}

// inBackground runs f until stop is called, which waits for it.
func inBackground(f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { f(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

// guardScript reads the number of a process group. If its input ends without a second line, it kills that group.
const guardScript = `trap '' HUP INT QUIT TERM; read group && { read dismissed || kill -s KILL -- "-$group"; }`

// startGuard starts a process that kills a group if this one ends before it calls dismiss, as after kill -9. On a
// system without a shell there is no guard. The kernel's signal at a parent's death is not enough: it reaches only the
// direct child. Neither is the watchdog: it runs this binary, so a kill by name may end both.
func startGuard() (_ *os.Process, guard func(group int), dismiss func()) {
	shell := exec.CommandContext(context.Background(), "/bin/sh", "-c", guardScript)
	shell.SysProcAttr, shell.Env = cli.ChildAttr(), []string{}
	pipe, err := shell.StdinPipe()
	if err != nil || shell.Start() != nil {
		return nil, func(int) {}, func() {}
	}
	return shell.Process, func(group int) { fmt.Fprintln(pipe, group) }, func() {
		fmt.Fprint(pipe, "\n\n") // two lines, as it may not have got a group
		_ = shell.Wait()
	}
}
