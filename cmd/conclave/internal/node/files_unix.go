//go:build unix

package node

import "syscall"

// maxOpenFiles returns how many files this process may open.
func maxOpenFiles() (uint64, error) {
	var limit syscall.Rlimit
	err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit)
	return uint64(limit.Cur), err // its type depends on the system
}
