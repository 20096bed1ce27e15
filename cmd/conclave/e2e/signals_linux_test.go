package e2e

import (
	"context"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"conclave/internal/tier"
)

// startInSession starts the binary in a session of its own, and returns a channel that is closed when it has ended.
// If terminal is true, output becomes its controlling terminal.
func startInSession(t *testing.T, output *os.File, terminal bool, args ...string) (*exec.Cmd, chan struct{}) {
	cmd, ended := exec.CommandContext(context.WithoutCancel(t.Context()), binary, args...), make(chan struct{})
	cmd.Stdout, cmd.Stderr = output, output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: terminal, Ctty: 1}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	output.Close()
	go func() {
		_ = cmd.Wait() // the tests read ProcessState
		close(ended)
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		<-ended
	})
	return cmd, ended
}

func (n *testNode) serveArgs() []string {
	args := []string{"serve", "--id", n.id, "--data", n.data, "--http", n.http, "--peer", n.peer, "--auth", "none"}
	return append(args, n.args...)
}

func TestServe_survives_SIGHUP_and_a_closed_log_pipe(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	_, n := one(t, "--timeout", "200ms")
	log, output, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	go func() { _, _ = io.Copy(&n.log, log) }() // until the pipe is closed
	n.cmd, n.ended = startInSession(t, output, false, n.serveArgs()...)
	process := n.cmd
	n.ready()
	n.signal(syscall.SIGHUP)
	eventually(t, "the log explains", func() bool { return strings.Contains(n.log.String(), "SIGHUP is ignored") })
	log.Close()
	n.signal(syscall.SIGHUP) // this one is logged to the closed pipe
	eventually(t, "the node counts the lost line", func() bool {
		n.ready()
		return regexp.MustCompile(`\nconclave_log_lines_dropped_total [1-9]`).MatchString(bodyOf(n.url() + "/metrics"))
	})
	n.signal(syscall.SIGTERM)
	<-n.ended
	if !process.ProcessState.Success() {
		t.Errorf("the node ended with: %v", process.ProcessState)
	}
}

func TestServe_and_dev_end_when_their_terminal_is_closed(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	if signal.Ignored(syscall.SIGHUP) { // under nohup, the commands would inherit that
		hangups := make(chan os.Signal, 1)
		signal.Notify(hangups, syscall.SIGHUP)
		defer signal.Stop(hangups)
	}
	for _, command := range []string{"serve", "dev"} {
		t.Run(command, func(t *testing.T) {
			_, n := one(t, "--timeout", "200ms")
			args := n.serveArgs()
			if command == "dev" {
				port := freeDevPort(t)
				n.http = loopbackAddr(port)
				args = []string{"dev", "--nodes", "1", "--data", n.data, "--http-port", strconv.Itoa(port), "--peer-port", "0"}
			}
			keys, terminal := openTerminal(t)
			_, n.ended = startInSession(t, terminal, true, args...)
			n.ready()
			keys.Close()
			eventually(t, "the command and its node end", func() bool {
				select {
				case <-n.ended:
					return bodyOf(n.url()+"/livez") == ""
				default:
					return false
				}
			})
		})
	}
}
