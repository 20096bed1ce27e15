package main

import (
	"io"
	"strings"
	"time"

	"conclave/cmd/conclave/cli"
)

// settleTime is how long the processes that outlive a command may take to end, or to leave its session. A shell
// does not wait until `setsid server &` has done that.
const settleTime = 250 * time.Millisecond

// warnOfRest names the processes that a command has left behind, before they are stopped.
func warnOfRest(stderr io.Writer, processes []string) {
	if len(processes) > 0 {
		cli.PrintLine(stderr, "warning: the command has ended, so the processes that it left running are stopped: %s. "+
			"To keep a process after the lock is released, start it with setsid; nohup is not enough",
			strings.Join(processes, ", "))
	}
}
