package cli

import "syscall"

// KillCommand and a process id kill a process, in a shell.
const KillCommand = "taskkill /F /PID"

// ChildAttr starts a child in its own process group, so that Ctrl-C reaches only the parent, which stops the child in
// order.
func ChildAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}
