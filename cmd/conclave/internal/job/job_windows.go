package job

import (
	"errors"
	"os"
	"os/exec"
	"strconv"
)

// job is a command with the processes that it has started.
type job struct {
	process *os.Process
	exited  chan exit     // receives the command's end
	gone    chan struct{} // closed after that
	ended   chan struct{} // closed before that: from then on, another process may get the command's id
}

func startJob(cfg Config, _ *watchdog) (*job, error) {
	child := cfg.Command
	if err := child.Start(); err != nil {
		return nil, err
	}
	j := &job{child.Process, make(chan exit), make(chan struct{}), make(chan struct{})}
	go func() {
		defer close(j.gone)
		err := child.Wait()
		close(j.ended)
		if errors.As(err, new(*exec.ExitError)) {
			err = nil
		}
		j.exited <- exit{Result{Code: child.ProcessState.ExitCode()}, err}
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

func (j *job) denied() []string { return nil }

// Raise does nothing: the console sends Ctrl-C to the shell itself.
func (Interrupt) Raise() {}
