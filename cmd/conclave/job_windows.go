package main

import (
	"errors"
	"os"
	"os/exec"
	"strconv"

	"conclave/cmd/conclave/internal/exitcode"
)

// job is the command of `conclave lock` with the processes that it has started.
type job struct {
	process *os.Process
	exited  chan error    // receives the command's end, as the error with which lock ends
	gone    chan struct{} // closed after that
	ended   chan struct{} // closed before that: from then on, another process may get the command's id
}

func startJob(child *exec.Cmd, _ jobMark, _ *watchdog) (*job, error) {
	if err := child.Start(); err != nil {
		return nil, err
	}
	j := &job{child.Process, make(chan error), make(chan struct{}), make(chan struct{})}
	go func() {
		defer close(j.gone)
		err := child.Wait()
		close(j.ended)
		if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
			err = &exitcode.Error{Code: exit.ExitCode()}
		}
		j.exited <- err
	}()
	return j, nil
}

// signal ends the command and its children, since Windows has no signals. The console sends Ctrl-C to them itself.
func (j *job) signal(sig os.Signal) {
	select {
	case <-j.ended:
	default:
		if sig != os.Interrupt && exec.Command("taskkill", "/T", "/F", "/PID", strconv.Itoa(j.process.Pid)).Run() != nil {
			j.process.Kill()
		}
	}
}

// rest returns nothing: on Windows, the processes that outlive the command are not stopped.
func (j *job) rest() []string { return nil }
