//go:build unix

package main

import (
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"syscall"
	"time"

	"conclave/cmd/conclave/cli"
	"conclave/cmd/conclave/internal/exitcode"
)

// job is the command of `conclave lock` with all processes that it starts.
type job struct {
	jobMembers
	group  int
	exited chan error    // receives the command's end, as the error with which lock ends
	gone   chan struct{} // closed after that, when the job has no process left
}

// startJob starts a command in a new process group.
func startJob(child *exec.Cmd, mark jobMark, dog *watchdog) (*job, error) {
	j := &job{exited: make(chan error), gone: make(chan struct{})}
	started := make(chan error)
	go func() {
		defer close(j.gone)
		// Linux sends the signal for a parent's death when the thread ends that has started the child.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		guardPID, guard, dismiss := startGuard()
		defer dismiss()
		child.SysProcAttr, child.WaitDelay = jobAttr(), time.Second
		terminal := openJobTerminal(child.SysProcAttr)
		defer terminal.close()
		j.scope = newJobScope(mark, guardPID, dog.pid())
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
		j.exited <- j.awaitCommand(terminal)
		j.awaitRest()
		_ = child.Wait() // only frees what Start has taken: awaitCommand has the status
	}()
	if err := <-started; err != nil {
		<-j.gone
		return nil, err
	}
	return j, nil
}

// awaitCommand waits for the end of the command, and turns it into an exit code, as a shell does. Meanwhile it collects
// the orphans of the group that end.
func (j *job) awaitCommand(terminal *jobTerminal) error {
	for whom := -j.group; ; {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(whom, &status, syscall.WUNTRACED, nil)
		switch {
		case errors.Is(err, syscall.EINTR):
		case errors.Is(err, syscall.ECHILD) && whom < 0: // the command has left its group
			whom = j.group
		case err != nil:
			return fmt.Errorf("wait for the command: %w", err)
		case pid != j.group:
		case status.Signaled():
			return &exitcode.Error{Code: 128 + int(status.Signal())}
		case !status.Exited():
			terminal.stopped(status.StopSignal())
		case status.ExitStatus() != 0:
			return &exitcode.Error{Code: status.ExitStatus()}
		default:
			return nil
		}
	}
}

// awaitRest waits until the job has ended. No system call waits for processes that are not children, so it polls.
func (j *job) awaitRest() {
	for !errors.Is(syscall.Kill(-j.group, 0), syscall.ESRCH) {
		if pid, _ := syscall.Wait4(-j.group, nil, syscall.WNOHANG, nil); pid <= 0 {
			time.Sleep(10 * time.Millisecond)
		}
	}
	for j.running() {
		time.Sleep(25 * time.Millisecond)
	}
}

// guardScript reads the number of a process group. If its input ends without a second line, it kills that group.
const guardScript = `trap '' HUP INT QUIT TERM; read group && { read dismissed || kill -s KILL -- "-$group"; }`

// startGuard starts a process that kills a group if this one ends before it calls dismiss, as after kill -9. On a
// system without a shell there is no guard. The kernel's signal at a parent's death is not enough: it reaches only the
// direct child. Neither is the watchdog: it runs this binary, so a kill by name may end both.
func startGuard() (pid int, guard func(group int), dismiss func()) {
	shell := exec.Command("/bin/sh", "-c", guardScript)
	shell.SysProcAttr, shell.Env = cli.ChildAttr(), []string{}
	pipe, err := shell.StdinPipe()
	if err != nil || shell.Start() != nil {
		return 0, func(int) {}, func() {}
	}
	return shell.Process.Pid, func(group int) { fmt.Fprintln(pipe, group) }, func() {
		fmt.Fprint(pipe, "\n\n") // two lines, as it may not have got a group
		_ = shell.Wait()
	}
}
