//go:build unix && !linux

package main

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"conclave/cmd/conclave/cli"
)

// leaseClock also runs while a Mac sleeps.
const leaseClock = unix.CLOCK_MONOTONIC

func ownBinary() (string, error) { return os.Executable() }

// jobAttr starts a command in a new process group.
func jobAttr() *syscall.SysProcAttr { return cli.ChildAttr() }

// sessionProcesses returns nothing: without Linux's /proc, a job is only its process group.
func sessionProcesses() []sessionProcess { return nil }

func processFile(int, string) []byte { return nil }
