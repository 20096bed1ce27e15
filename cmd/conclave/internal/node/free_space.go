//go:build linux || darwin

package node

import "syscall"

// freeBytes returns how much a process that is not root may still write to a folder.
func freeBytes(dir string) float64 {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return 0
	}
	return float64(s.Bavail) * float64(s.Bsize)
}
