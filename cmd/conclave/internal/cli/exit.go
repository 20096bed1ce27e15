package cli

import (
	"fmt"
	"os/exec"
)

// The exit codes.
const (
	ExitDone        = 0
	ExitRefused     = 1   // the cluster refused the request; the error's code is on stderr
	ExitUsage       = 2   // the command line, the environment or a file on this machine is wrong
	ExitUnavailable = 3   // no answer, or an unknown outcome; of serve: it stopped itself
	ExitFolder      = 4   // serve cannot use its data folder as it is, or a backup is damaged
	ExitTimedOut    = 124 // a wait took too long, as with timeout(1)
)

// UsageError is an error in the command line, the environment or the config file. Trying again does not help.
type UsageError struct{ Err error }

// Usagef formats a UsageError.
func Usagef(format string, args ...any) error { return &UsageError{Err: fmt.Errorf(format, args...)} }

func (e *UsageError) Error() string { return e.Err.Error() }

func (e *UsageError) Unwrap() error { return e.Err }

// ExitStatus returns the exit code in an error of exec, or -1 if there is none.
func ExitStatus(err error) int {
	if exit, ok := err.(*exec.ExitError); ok {
		return exit.ExitCode()
	}
	return -1
}
