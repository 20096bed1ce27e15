//go:build unix

package scenarios

import (
	"io"
	"os"
	"os/exec"
	"syscall"
)

// process is a node or a driver. It has its own process group, so that signals also reach the children of a shell.
type process struct {
	cmd   *exec.Cmd
	stdin io.WriteCloser // nodes and drivers end with their input, so they do not outlive a runner that is killed
	log   string         // the file that has its standard error
	ended chan struct{}  // closed when it has ended
	err   error          // how it ended; set before ended is closed
}

func startProcess(cmd *exec.Cmd, log string) (*process, error) {
	file, err := os.OpenFile(log, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	cmd.Stderr, cmd.SysProcAttr = file, &syscall.SysProcAttr{Setpgid: true}
	p := &process{cmd: cmd, log: log, ended: make(chan struct{})}
	if p.stdin, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		p.err = cmd.Wait()
		close(p.ended)
	}()
	return p, nil
}

func (p *process) running() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

func (p *process) signal(s syscall.Signal) {
	if p.running() {
		_ = syscall.Kill(-p.cmd.Process.Pid, s) // it may have ended in this moment
	}
}

func (p *process) kill() {
	p.signal(syscall.SIGKILL)
	<-p.ended
}

// logTail returns the end of what the process has written to standard error.
func (p *process) logTail() []byte {
	text, _ := os.ReadFile(p.log) // it only adds detail to another error
	return text[max(0, len(text)-2000):]
}
