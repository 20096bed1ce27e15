//go:build linux || darwin

package node

import "syscall"

// diskSpace returns how much a process that is not root may still write to a directory, and the size of its file
// system. Both are 0 if the directory cannot be examined.
func diskSpace(dir string) (free, total float64) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return 0, 0
	}
	return float64(s.Bavail) * float64(s.Bsize), float64(s.Blocks) * float64(s.Bsize)
}
