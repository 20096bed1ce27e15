package disk

import (
	"fmt"
	"io/fs"
	"os"
	"runtime/debug"
	"syscall"
	"time"
)

// guarded runs a call of bolt, and turns its panic into an error. Bolt trusts its pages, and reads them through a
// memory map, where a failed read is a memory fault.
//
// A panic can leave bolt's locks held, so that the next call would hang. All later calls therefore return the same
// error without running.
func (s *checksummedStore) guarded(call func() error) (err error) {
	if earlier := s.abandoned.Load(); earlier != nil {
		return *earlier
	}
	defer blockPreemption()()
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = s.abandon(panicError(s.path, r))
		}
	}()
	return call()
}

// limited is like guarded, but abandons the call after s.limit. Use it for opening and writing: bolt looks for free
// pages when it opens a file, and again after a failed commit. It does so in a goroutine of its own, where a read that
// fails slowly is repeated forever (see blockPreemption).
func (s *checksummedStore) limited(call func() error) error {
	if s.limit == 0 {
		return s.guarded(call)
	}
	done := make(chan error, 1)
	go func() { done <- s.guarded(call) }()
	const steps = 10 // a pause of the whole process uses up only one
	for range steps {
		select {
		case err := <-done:
			return err
		case <-time.After(s.limit / steps):
		}
	}
	return s.abandon(fmt.Errorf("reading or writing %s has not returned for %v; if the disk is only slow, raise --disk-limit",
		s.path, s.limit.Round(time.Second)))
}

// timeLimit leaves a node's own watchdog the time to stop it first, and lets a slow disk read a file at 1 MB/s.
func timeLimit(diskLimit time.Duration, fileSize int64) time.Duration {
	if diskLimit == 0 {
		return 0
	}
	const century = 100 * 365 * 24 * time.Hour // twice as much still fits into a Duration
	return 2*min(diskLimit, century) + time.Duration(fileSize)*time.Microsecond
}

func (s *checksummedStore) abandon(why error) error {
	s.abandoned.CompareAndSwap(nil, &why)
	return why
}

// panicError takes a memory fault for a failed read, because checkBolt has verified the file. If the file was damaged
// or cut short since, the next start says so.
func panicError(path string, recovered any) error {
	if _, isFault := recovered.(interface{ Addr() uintptr }); isFault {
		return failedRead(path)
	}
	return damaged(path, "%v", recovered)
}

// failedRead stands for the system's error where bolt does not report it.
func failedRead(path string) error {
	return &fs.PathError{Op: "read", Path: path, Err: os.NewSyscallError("bolt", syscall.EIO)}
}
