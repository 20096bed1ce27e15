// Package exitcode decides with which code the process ends after an error. Scripts and service managers rely on these
// codes, so an error must never change its code.
package exitcode

import (
	"errors"
	"fmt"

	"conclave/client/wire"
	"conclave/cluster"
	"conclave/cluster/disk"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/errno"
)

// Error ends the process with a certain exit code. If err is nil, nothing is printed.
type Error struct {
	Code int
	Err  error
}

func (e *Error) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("exit status %d", e.Code)
	}
	return e.Err.Error()
}

func (e *Error) Unwrap() error { return e.Err }

// Of maps an error to the process's exit code.
func Of(err error) int {
	var (
		exit    *Error
		usage   *cli.UsageError
		refused *wire.Error
	)
	switch {
	case err == nil:
		return cli.ExitDone
	case errors.As(err, &exit):
		return exit.Code
	case errors.As(err, &usage):
		return cli.ExitUsage
	case unusableFolder(err):
		return cli.ExitFolder
	case errors.As(err, &refused):
		switch {
		case refused.Code == wire.LockTimeout:
			return cli.ExitTimedOut
		case wire.Codes[refused.Code].Retry == wire.RetryNever:
			return cli.ExitRefused
		}
	case cli.IsLocalMistake(err):
		return cli.ExitUsage
	}
	return cli.ExitUnavailable
}

// OfServe corrects an error of serve. If the system has failed to read a file that a setting names, the setting is not
// wrong, and a supervisor should start the node again.
func OfServe(err error) error {
	if Of(err) == cli.ExitUsage && errno.IsSystemFault(err) {
		return &Error{Code: cli.ExitUnavailable, Err: err}
	}
	return err
}

// unusableFolder reports whether a node cannot start with its data folder before somebody has looked at it.
func unusableFolder(err error) bool {
	var (
		damaged *disk.DamagedError
		copied  *disk.CopyError
		format  *disk.FormatError
		foreign *cluster.FolderError
	)
	return errors.As(err, &damaged) || errors.As(err, &copied) || errors.As(err, &format) ||
		errors.As(err, &foreign)
}
