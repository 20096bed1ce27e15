package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"conclave/client"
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

func TestServe_a_crash_ends_with_a_signal_also_if_flags_precede_the_command(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	_, n := one(t, "--timeout", "200ms")
	config := filepath.Join(t.TempDir(), "conclave.yaml")
	saveFile(t, config, "log-level: info")
	n.within = []string{"sh", "-c", `program=$1; shift; GOTRACEBACK= exec "$program" --config "$0" "$@"`, config}
	n.start()
	n.ready()
	process := n.cmd
	n.signal(syscall.SIGQUIT)
	n.wait()
	if status, _ := process.ProcessState.Sys().(syscall.WaitStatus); !status.Signaled() {
		t.Errorf("the node ended with: %v", process.ProcessState)
	}
}

// With GOTRACEBACK=crash, which AbortOnCrash imitates, Go separates the stacks of its threads with this line.
const nextThread = "\n-----\n"

func TestServe_as_process_1_a_crash_is_left_to_Go(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("process namespaces need root")
	}
	_, n := one(t, "--timeout", "200ms")
	n.within = []string{"env", "GOTRACEBACK=", "unshare", "--pid", "--fork", "--kill-child"}
	n.start()
	n.ready()
	children := readFile(t, fmt.Sprintf("/proc/%d/task/%[1]d/children", n.cmd.Process.Pid))
	pid, _ := strconv.Atoi(strings.TrimSpace(children))
	if pid <= 0 || syscall.Kill(pid, syscall.SIGQUIT) != nil {
		t.Fatalf("no node among the processes %q", children)
	}
	code, log := n.wait(), n.log.String()
	if code != 2 || !strings.Contains(log, "SIGQUIT") || strings.Contains(log, nextThread) {
		t.Errorf("the node exited with %d, and logged %d bytes", code, len(log))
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
		_, err := h.Put(n.t.Context(), fmt.Sprint("room", i), "key", strings.Repeat("x", 60_000), client.OpenLasting())
		if err != nil {
			n.t.Log(err)
			return
		}
	}
}
