package disk

import (
	"io/fs"

	"golang.org/x/sys/unix"

	"conclave/internal/errno"
)

// creationTime returns when a file was made, in ns, or 0 if the file system does not tell. It never changes: a copy of
// the file was made later. The inode would not do, as some file systems number their files anew with each mount.
func creationTime(path string) (uint64, error) {
	var s unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_BTIME, &s)
	if errno.Is(err, unix.EIO, unix.ENOMEM) { // other errors come from systems and sandboxes that lack statx
		return 0, &fs.PathError{Op: "statx", Path: path, Err: err}
	}
	if err != nil || s.Mask&unix.STATX_BTIME == 0 {
		return 0, nil
	}
	return uint64(s.Btime.Sec)*1e9 + uint64(s.Btime.Nsec), nil
}
