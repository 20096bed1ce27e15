package main

import (
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"conclave/internal/tier"
)

// Installed units restart a node after a signal, but not after exit code 2.
func TestServe_a_crash_ends_with_a_signal_and_no_core_dump_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t) // the race detector would be the first to run out of memory
	t.Parallel()
	for name, test := range map[string]struct {
		crash func(*testNode)
		logs  string
	}{
		"SIGQUIT":             {func(n *testNode) { n.signal(syscall.SIGQUIT) }, "SIGQUIT"},
		"a failed allocation": {(*testNode).exhaustMemory, "out of memory|cannot allocate|pthread_create failed"},
	} {
		t.Run(name, func(t *testing.T) {
			_, n := one(t, "--timeout", "200ms")
			n.within = []string{"sh", "-c", `ulimit -c "$(ulimit -Hc)" && cd "$0" && GOTRACEBACK= exec "$@"`, t.TempDir()}
			n.start()
			n.ready()
			process := n.cmd
			test.crash(n)
			n.wait()
			if status, _ := process.ProcessState.Sys().(syscall.WaitStatus); !status.Signaled() || status.CoreDump() {
				t.Errorf("the node ended with: %v", process.ProcessState)
			}
			if !regexp.MustCompile(`(?s)(` + test.logs + `).*\ngoroutine \d+`).MatchString(n.log.String()) {
				t.Error("the log lacks the cause or the stack")
			}
		})
	}
}

// exhaustMemory lets the node map no more memory, and writes until it fails.
func (n *testNode) exhaustMemory() {
	if err := unix.Prlimit(n.cmd.Process.Pid, unix.RLIMIT_DATA, &unix.Rlimit{Cur: 1, Max: 1}, nil); err != nil {
		n.t.Fatal(err)
	}
	h := n.http1()
	defer h.Close()
	for i := range 5000 {
		if _, err := h.Put(n.t.Context(), fmt.Sprint("room", i), "key", strings.Repeat("x", 60_000)); err != nil {
			n.t.Log(err)
			return
		}
	}
}
