package disk

import (
	"io/fs"
	"os"
	"runtime/debug"
	"syscall"
)

// guarded runs a call of bolt, and turns its panic into an error. Bolt trusts its pages, and reads them through a
// memory map, where a failed read is a memory fault.
//
// A panic can leave bolt's locks held, so that the next call would hang. All later calls therefore return the same
// error without running.
func (s *checksummedStore) guarded(call func() error) (err error) {
	if earlier := s.panicked.Load(); earlier != nil {
		return *earlier
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			failure := panicError(s.path, r)
			s.panicked.Store(&failure)
			err = failure
		}
	}()
	return call()
}

// panicError takes a memory fault for a failed read, because checkBolt has verified the file. If the file was damaged
// or cut short since, the next start says so.
func panicError(path string, recovered any) error {
	if _, isFault := recovered.(interface{ Addr() uintptr }); isFault {
		return &fs.PathError{Op: "read", Path: path, Err: os.NewSyscallError("mmap", syscall.EIO)}
	}
	return damaged(path, "%v", recovered)
}
