//go:build unix

package main

import "syscall"

const sigStop, sigCont = syscall.SIGSTOP, syscall.SIGCONT

func signalProcess(pid int, sig syscall.Signal) error { return syscall.Kill(pid, sig) }
