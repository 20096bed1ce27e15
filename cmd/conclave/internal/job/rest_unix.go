//go:build unix

package job

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

func (p sessionProcess) String() string { return fmt.Sprintf("%s (pid %d)", p.name, p.pid) }

// denied lists the processes of the job that this one may not signal.
func (j *job) denied() (found []string) {
	group, members := j.scan()
	if len(members) == 0 && group != 0 && errors.Is(syscall.Kill(-group, 0), syscall.EPERM) {
		return j.rest()
	}
	for _, pid := range slices.Sorted(maps.Keys(members)) {
		if errors.Is(syscall.Kill(pid, 0), syscall.EPERM) {
			found = append(found, members[pid].String())
		}
	}
	return found
}

// rest lists the running processes of the job as "name (pid N)".
func (j *job) rest() (found []string) {
	if runtime.GOOS == "linux" {
		_, members := j.scan()
		for _, pid := range slices.Sorted(maps.Keys(members)) {
			found = append(found, members[pid].String())
		}
		return found
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	table, err := exec.CommandContext(ctx, "ps", "-A", "-o", "pid=", "-o", "state=", "-o", "pgid=", "-o", "comm=").Output()
	if err != nil {
		return []string{fmt.Sprintf("process group %d", j.group)}
	}
	for line := range strings.Lines(string(table)) {
		fields := strings.Fields(line)
		if len(fields) > 3 && fields[2] == strconv.Itoa(j.group) && !strings.HasPrefix(fields[1], "Z") {
			found = append(found, fmt.Sprintf("%s (pid %s)", strings.Join(fields[3:], " "), fields[0]))
		}
	}
	return found
}
