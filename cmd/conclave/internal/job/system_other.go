//go:build unix && !linux

package job

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"conclave/cmd/conclave/internal/cli"
)

// leaseClock also runs while a Mac sleeps.
const leaseClock = unix.CLOCK_MONOTONIC

const getModes, setModes = unix.TIOCGETA, unix.TIOCSETA

func ownBinary() (string, error) { return os.Executable() }

// jobAttr starts a command in a new process group.
func jobAttr() *syscall.SysProcAttr { return cli.ChildAttr() }

// collectable selects the children to wait for.
func collectable(group int) int { return -group }

// sessionProcesses returns nothing: without Linux's /proc, a job is only its process group.
func sessionProcesses(suSessions) []sessionProcess { return nil }

func processFile(int, string) []byte { return nil }
