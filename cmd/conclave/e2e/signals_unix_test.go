//go:build unix

package e2e

import "syscall"

const sigStop, sigCont = syscall.SIGSTOP, syscall.SIGCONT

func signalProcess(pid int, sig syscall.Signal) error { return syscall.Kill(pid, sig) }
