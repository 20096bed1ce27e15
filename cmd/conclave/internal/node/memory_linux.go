package node

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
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
		least = min(least, int64(machine.Totalram)*int64(machine.Unit))
	}
	info, _ := os.ReadFile("/proc/meminfo") // in an LXC container, only this may show the limit
	least = min(least, memTotal(string(info)))
	groups, _ := os.ReadFile("/proc/self/cgroup")
	least = min(least, groupsLimit("/sys/fs/cgroup", string(groups)))
	if least == math.MaxInt64 {
		return 0
	}
	return int(least)
}

// memTotal returns the bytes of memory that the text of /proc/meminfo begins with.
func memTotal(info string) int64 {
	var kB int64
	if _, err := fmt.Sscanf(info, "MemTotal: %d kB", &kB); err != nil || kB <= 0 {
		return math.MaxInt64
	}
	return kB << 10
}

// groupsLimit returns the lowest memory limit of the groups in the text of /proc/self/cgroup, and of those above them.
func groupsLimit(root, groups string) int64 {
	least := memoryLimit(root + "/memory/memory.limit_in_bytes") // version 1, in a container
	for line := range strings.SplitSeq(groups, "\n") {
		_, line, _ = strings.Cut(line, ":")
		controllers, group, ok := strings.Cut(line, ":")
		dir, file := root, "/memory.max" // version 2 names no controllers
		if controllers != "" {
			dir, file = root+"/memory", "/memory.limit_in_bytes"
			ok = ok && slices.Contains(strings.Split(controllers, ","), "memory")
		}
		for ; ok; group = filepath.Dir(group) {
			least = min(least, memoryLimit(dir+group+file))
			ok = len(group) > 1
		}
	}
	return least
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
