package backups

import "syscall"

// SpaceAt returns the space of a directory's file system, which is zero if it cannot be examined.
func SpaceAt(dir string) Space {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return Space{}
	}
	return Space{float64(s.Bavail) * float64(s.Frsize), float64(s.Blocks) * float64(s.Frsize)}
}
