package node

import (
	"os"
	"runtime/debug"

	"golang.org/x/sys/unix"
)

// AbortOnCrash makes a panic or a failed allocation end the process with SIGABRT, after it has printed its stacks. By
// default Go exits with 2, which a supervisor takes for an invalid setting, and so does not restart the node.
//
// Process 1, as in a container, keeps Go's behaviour. The kernel would drop its SIGABRT, so it would exit with 2
// anyway, but only after printing megabytes of stacks, which can push the cause out of a rotated log.
//
// A core dump would contain the rooms' data, so there is none unless GOTRACEBACK=crash asks for it. Call this function
// after CoarsenTimers, because exec makes a process dumpable again.
func AbortOnCrash() {
	if os.Getpid() == 1 || os.Getenv("GOTRACEBACK") == "crash" {
		return
	}
	if unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0) == nil {
		debug.SetTraceback("crash")
	}
}
