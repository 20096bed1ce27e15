package main

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// leaseClock also runs while the machine sleeps.
const leaseClock = unix.CLOCK_BOOTTIME

// ownBinary returns a path that works even after an upgrade has replaced the file.
func ownBinary() (string, error) { return "/proc/self/exe", nil }

// jobAttr starts a command in a new process group, and kills it when this process dies. It also makes this process the
// parent of the command's orphans: in a container nobody else may collect them, and their group would never be empty.
func jobAttr() *syscall.SysProcAttr {
	_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) // if it is refused, init gets them
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
