package cli

import (
	"log/slog"
	"time"
)

// The values of --auth.
const (
	AuthNone   = "none"
	AuthTokens = "jwt"
)

// UntilStdinEnds is the name of a flag that dev sets for its nodes.
const UntilStdinEnds = "until-stdin-ends"

// Development is the name of a hidden flag of serve, with which dev starts its nodes. It counts only on the command
// line. Such a node accepts short secrets, gives users the built-in roles while there is no policy, and bootstraps
// without looking for an earlier cluster.
const Development = "development"

// minTimeout is the least --timeout that raft takes.
const minTimeout = 5 * time.Millisecond

// CheckTimeout checks the value of --timeout.
func CheckTimeout(timeout time.Duration) error {
	if timeout < minTimeout {
		return Usagef("--timeout: want %v or more, got %v", minTimeout, timeout)
	}
	return nil
}

// SetLevel sets a level from the value of --log-level.
func SetLevel(level *slog.LevelVar, name string) error {
	if level.UnmarshalText([]byte(name)) != nil {
		return Usagef("--log-level: want debug, info, warn or error, got %q", name)
	}
	return nil
}
