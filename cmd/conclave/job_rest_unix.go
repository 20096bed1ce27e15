//go:build unix

package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// rest lists the running processes of the job as "name (pid N)".
func (j *job) rest() (found []string) {
	add := func(pid, name, state, itsGroup string) {
		if itsGroup == strconv.Itoa(j.group) && !strings.HasPrefix(state, "Z") {
			found = append(found, fmt.Sprintf("%s (pid %s)", name, pid))
		}
	}
	files, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is valid
	for _, file := range files {
		stat, _ := os.ReadFile(file) // empty if the process has ended
		// The form is "pid (name) state parent group …", and the name may contain any character.
		if begin, end := bytes.IndexByte(stat, '('), bytes.LastIndexByte(stat, ')'); begin > 0 && end > begin {
			if fields := strings.Fields(string(stat[end+1:])); len(fields) > 2 {
				add(string(stat[:begin-1]), string(stat[begin+1:end]), fields[0], fields[2])
			}
		}
	}
	if len(files) > 0 {
		return found
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	table, err := exec.CommandContext(ctx, "ps", "-A", "-o", "pid=", "-o", "state=", "-o", "pgid=", "-o", "comm=").Output()
	if err != nil {
		return []string{fmt.Sprintf("process group %d", j.group)}
	}
	for line := range strings.Lines(string(table)) {
		if fields := strings.Fields(line); len(fields) > 3 {
			add(fields[0], strings.Join(fields[3:], " "), fields[1], fields[2])
		}
	}
	return found
}
