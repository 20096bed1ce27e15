package e2e

import (
	"os"
	"syscall"
)

// Windows cannot suspend a process with a signal. The tests compile there, and sending one of these is an error.
const sigStop, sigCont = syscall.Signal(-1), syscall.Signal(-2)

func signalProcess(pid int, sig syscall.Signal) error {
	process, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	return process.Signal(sig)
}
