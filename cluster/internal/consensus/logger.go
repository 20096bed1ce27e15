package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"syscall"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"conclave/internal/errno"
)

// Logger returns a logger for raft, its transport and its stores that writes to to.
func Logger(to *slog.Logger) hclog.Logger {
	logger := hclog.NewInterceptLogger(&hclog.LoggerOptions{Level: hclog.Off, Output: io.Discard})
	logger.RegisterSink(raftLogSink{to})
	return logger
}

// raftLogSink passes raft's messages to slog.
type raftLogSink struct{ to *slog.Logger }

// repeated is how raft's messages begin that come several times a second while a member is down or there is no
// majority. The leader logs once that a member is silent, and a node without a leader logs once who is missing.
var repeated = []string{
	"failed to make requestVote", "failed to appendEntries", "failed to heartbeat", "failed to contact",
	"failed to pipeline", "failed to start pipeline",
	"heartbeat timeout reached", "Election timeout reached", "entering candidate state", "pre-vote", "aborting pipeline",
	"pipelining replication", "rejecting pre-vote request since we have a leader",
}

// lostMajority begins like one of those, but comes once, and is the only reason that a leader gives for stepping down.
const lostMajority = "failed to contact quorum of nodes, stepping down"

func isRepeated(msg string) bool {
	return msg != lostMajority &&
		slices.ContainsFunc(repeated, func(begin string) bool { return strings.HasPrefix(msg, begin) })
}

// Cause returns the error that raft's codec has wrapped without an Unwrap method, or else err.
func Cause(err error) error {
	var wrapped interface{ Cause() error }
	if errors.As(err, &wrapped) {
		return wrapped.Cause()
	}
	return err
}

// closedHere reports whether an argument is the error of a connection that this node has closed itself, as it does when
// it stops.
func closedHere(arg any) bool {
	err, ok := arg.(error)
	return ok && (errors.Is(Cause(err), net.ErrClosed) || errors.Is(err, raft.ErrTransportShutdown))
}

// closedThere reports whether an argument is the error of a connection that the other node has closed with responses
// unread, as a leader does when it ends a pipeline.
func closedThere(arg any) bool {
	err, ok := arg.(error)
	return ok && errno.Is(Cause(err), syscall.ECONNRESET, syscall.EPIPE)
}

func (s raftLogSink) Accept(_ string, level hclog.Level, msg string, args ...any) {
	l := slog.LevelDebug
	if isRepeated(msg) || slices.ContainsFunc(args, closedHere) || msg == "failed to flush response" ||
		msg == "failed to decode incoming command" && slices.ContainsFunc(args, closedThere) {
		level = hclog.Debug
	}
	switch level {
	case hclog.Info:
		l = slog.LevelInfo
	case hclog.Warn:
		l = slog.LevelWarn
	case hclog.Error:
		l = slog.LevelError
	}
	for i, arg := range args {
		if f, ok := arg.(hclog.Format); ok { // a format and its values
			args[i] = fmt.Sprintf(f[0].(string), f[1:]...)
		}
	}
	s.to.Log(context.Background(), l, "raft: "+msg, args...)
}
