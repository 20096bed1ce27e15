package node

import (
	"log/slog"
	"os"
	"os/signal"
	"syscall"
)

// hangups receives SIGHUP once IgnoreStraySignals has run.
var hangups = make(chan os.Signal, 1)

// IgnoreStraySignals keeps a closed log pipe (SIGPIPE) and an operator's attempt to reload (SIGHUP) from ending the
// process. systemd counts both as a clean exit, and would leave the node stopped.
//
// If the process has a controlling terminal, SIGHUP keeps its usual meaning: the terminal was closed.
func IgnoreStraySignals() {
	signal.Ignore(syscall.SIGPIPE)
	terminal, err := os.Open("/dev/tty")
	if err == nil {
		_ = terminal.Close() // nothing was written
		return
	}
	signal.Notify(hangups, syscall.SIGHUP)
}

// logHangups explains each ignored SIGHUP, until done is closed.
func logHangups(done <-chan struct{}, logger *slog.Logger) {
	for {
		select {
		case <-hangups:
			logger.Warn("SIGHUP is ignored: keys and certificates reload by themselves, " +
				"and other settings need a restart")
		case <-done:
			return
		}
	}
}
