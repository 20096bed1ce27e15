package disk

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// blockPreemption keeps Go's preemption signal from the calling goroutine until restore is called. Linux begins a page
// fault again if a signal arrives while it reads the page, and Go sends one every 10 ms. A read that takes longer than
// that to fail would be repeated forever.
func blockPreemption() (restore func()) {
	runtime.LockOSThread()
	var preemption, before unix.Sigset_t
	preemption.Val[0] = 1 << (unix.SIGURG - 1)
	if unix.PthreadSigmask(unix.SIG_BLOCK, &preemption, &before) != nil {
		return runtime.UnlockOSThread
	}
	return func() {
		_ = unix.PthreadSigmask(unix.SIG_SETMASK, &before, nil) // the same call has just succeeded
		runtime.UnlockOSThread()
	}
}
