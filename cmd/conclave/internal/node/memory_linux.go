package node

import (
	"math"
	"os"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// usableMemory returns how many bytes of memory this process may use: those of the machine, or fewer if GOMEMLIMIT or a
// control group of the process says so. It returns 0 if that is not known.
func usableMemory() int {
	least := debug.SetMemoryLimit(-1) // only reads it
	var machine unix.Sysinfo_t
	if unix.Sysinfo(&machine) == nil {
		least = min(least, int64(uint64(machine.Totalram)*uint64(machine.Unit)))
	}
	groups, _ := os.ReadFile("/proc/self/cgroup")
	for _, line := range strings.Split(string(groups), "\n") {
		group, ok := strings.CutPrefix(line, "0::") // version 2; a group also has the limits of those above it
		for ; ok; group = filepath.Dir(group) {
			least = min(least, memoryLimit("/sys/fs/cgroup"+group+"/memory.max"))
			ok = len(group) > 1
		}
	}
	least = min(least, memoryLimit("/sys/fs/cgroup/memory/memory.limit_in_bytes")) // version 1, in a container
	if least == math.MaxInt64 {
		return 0
	}
	return int(least)
}

// memoryLimit reads the limit of a control group. "max", and a file that does not exist, mean none.
func memoryLimit(file string) int64 {
	text, _ := os.ReadFile(file)
	n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	if err != nil || n <= 0 {
		return math.MaxInt64
	}
	return n
}
