package node

import (
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// TimerSlack is by how much the kernel may delay a node's timers.
const TimerSlack = time.Millisecond

// CoarsenTimers lets the kernel wake the threads of this process up to 1 ms late, not only 50 µs. No deadline of a node
// is that exact. It saves processor time: while a thread waits for the disk, Go's runtime checks it every 20 µs. With
// some hundred fsyncs a second, this took a fifth of a node's processor time.
//
// Threads inherit the setting from the thread that starts them, and the threads of the runtime exist before main
// begins. So this function sets it on the main thread and executes the program again, in the same process. If that
// fails, the node runs without the setting. Setting it for the other threads through /proc would need a privilege.
func CoarsenTimers() {
	if unix.Gettid() != os.Getpid() {
		return // exec would drop the signal that the main thread gets when its parent ends, if a parent wants one
	}
	if slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0); err != nil ||
		time.Duration(slack) >= TimerSlack {
		return // not supported, or already set: by an earlier call or by the service manager
	}
	self, err := os.Executable() // not /proc/self/exe: top would show "exe"
	if err != nil || unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(TimerSlack), 0, 0, 0) != nil {
		return
	}
	_ = syscall.Exec(self, os.Args, os.Environ())
}
