package dev

import (
	"bufio"
	"context"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"conclave/cmd/conclave/internal/cli"
)

// devNode is one node process of dev.
type devNode struct {
	id, http, peer string // set before the process starts, never changed
	path           string
	args           []string
	out            *lineWriter
	logFile        string // gets the output of the process
	logs           bool   // out gets it too
	restart        time.Duration

	pid  atomic.Int64 // of the running process; 0 if there is none
	proc atomic.Pointer[os.Process]
	last string // the last line of output; only for the goroutine of supervise
}

// stopLimit is how long a node may take to stop before it is killed.
const stopLimit = 10 * time.Second

// supervise runs the node's process until stop ends, and starts it again when it dies. When kill ends, it kills the
// process. It returns when no process is left.
func (n *devNode) supervise(stop, kill context.Context) {
	for {
		started := time.Now()
		err := n.run(stop, kill)
		if stop.Err() != nil {
			return
		}
		switch {
		case err == nil:
			n.out.print("%s has ended: %s", n.id, n.last) // it was removed from the cluster
			return
		case cli.ExitStatus(err) == cli.ExitUsage, time.Since(started) < time.Second:
			n.out.print("%s died right after its start, and is not started again: %v: %s", n.id, err, n.last)
			return
		case n.restart <= 0:
			n.out.print("%s died: %v. Start it again with:\n  %s", n.id, err, n.command())
			return
		}
		if cli.ExitStatus(err) > 0 {
			n.out.print("the last log line of %s: %s", n.id, n.last)
		}
		n.out.print("%s died: %v; it starts again in %v", n.id, err, n.restart)
		select {
		case <-stop.Done():
			return
		case <-time.After(n.restart):
		}
	}
}

// run starts the process and waits for its end.
func (n *devNode) run(stop, kill context.Context) error {
	log, err := os.OpenFile(n.logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.CommandContext(stop, n.path, n.args...)
	// The node stops when its standard input ends: when this process closes it, or has been killed. Windows has no
	// signal for the first, and only Linux has one for the second.
	cmd.Env = append(os.Environ(), cli.Variable(cli.UntilStdinEnds)+"=true")
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	cmd.Cancel = stdin.Close
	cmd.WaitDelay = stopLimit
	cmd.SysProcAttr = cli.ChildAttr()
	lines, child := io.Pipe()
	cmd.Stdout, cmd.Stderr = child, child
	if err := cmd.Start(); err != nil {
		return err
	}
	n.pid.Store(int64(cmd.Process.Pid))
	n.proc.Store(cmd.Process)
	defer n.pid.Store(0)
	copied := make(chan struct{})
	go func() { defer close(copied); n.copyLines(log, lines) }()

	cancelKill := context.AfterFunc(kill, func() { cmd.Process.Kill() })
	err = cmd.Wait()
	cancelKill()
	child.Close()
	<-copied
	return err
}

// killProcess kills the process as kill -9 does. It returns false if there is none.
func (n *devNode) killProcess() bool {
	p := n.proc.Load()
	return p != nil && p.Kill() == nil // a process that has ended is an error
}

// refusalLine matches a log line of --log-refusals, in which the logger has escaped the users' text.
var refusalLine = regexp.MustCompile(`^time=\S+ level=WARN msg="(refused by the policy[^"]*)" node=\S+(.*)`)

// copyLines copies the output of the process, line by line.
func (n *devNode) copyLines(log io.Writer, r io.Reader) {
	lines := bufio.NewReader(r)
	for {
		line, err := lines.ReadString('\n')
		if line != "" {
			text := strings.TrimSuffix(line, "\n")
			if !strings.HasSuffix(text, " serve --help") { // this hint follows the cause of a usage error
				n.last = text
			}
			io.WriteString(log, line) // ignore the error: if the disk is full, the node reports it
			if n.logs {
				n.out.print("%s | %s", n.id, text)
			} else if m := refusalLine.FindStringSubmatch(text); m != nil {
				n.out.print("%s%s", m[1], strings.ReplaceAll(m[2], `\"`, "'"))
			}
		}
		if err != nil {
			return
		}
	}
}

// command returns the command line of the node, for the user.
func (n *devNode) command() string {
	return strings.Join(slices.Concat([]string{cli.CommandName()}, n.args), " ")
}
