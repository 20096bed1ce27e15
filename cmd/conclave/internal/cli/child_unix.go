//go:build unix

package cli

import "syscall"

// KillCommand and a process id kill a process, in a shell.
const KillCommand = "kill -9"

// ChildAttr starts a child in its own process group, so that Ctrl-C reaches only the parent, which stops the child in
// order.
func ChildAttr() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
