package job

import (
	"os"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// leaseClock also runs while the machine sleeps.
const leaseClock = unix.CLOCK_BOOTTIME

const getModes, setModes = unix.TCGETS, unix.TCSETS

// ownBinary returns a path that works even after an upgrade has replaced the file.
func ownBinary() (string, error) { return "/proc/self/exe", nil }

// jobAttr starts a command in a new process group, and kills it when this process dies. It also makes this process the
// parent of the command's orphans: in a container nobody else may collect them, and their group would never be empty.
func jobAttr() *syscall.SysProcAttr {
	_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) // if it is refused, init gets them
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// collectable selects the children to wait for: all, because the adopted ones may be in any group.
func collectable(int) int { return -1 }

// sessionProcesses returns the processes of this session and of others, and the leaders of all sessions. It returns
// nothing if /proc is missing, or belongs to another PID namespace.
func sessionProcesses(others suSessions) (found []sessionProcess) {
	if self, _ := os.Readlink("/proc/self"); self != strconv.Itoa(os.Getpid()) {
		return nil
	}
	own, _ := unix.Getsid(0)
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		session, err := unix.Getsid(pid)
		if err != nil || session != own && session != pid && others[session] == nil {
			continue
		}
		if p, running := readProcess(pid); running {
			found = append(found, p)
		}
	}
	return found
}

// readProcess parses "pid (name) state parent group …". The name may contain any character.
func readProcess(pid int) (p sessionProcess, running bool) {
	const state, parent, group, session, threads, started = 0, 1, 2, 3, 17, 19
	stat := string(processFile(pid, "stat"))
	begin, end := strings.IndexByte(stat, '('), strings.LastIndexByte(stat, ')')
	fields := strings.Fields(stat[end+1:])
	if end <= begin || len(fields) <= started {
		return p, false
	}
	p = sessionProcess{pid: pid, name: stat[begin+1 : end], started: fields[started]}
	p.parent, _ = strconv.Atoi(fields[parent])
	p.group, _ = strconv.Atoi(fields[group])
	p.session, _ = strconv.Atoi(fields[session])
	count, _ := strconv.Atoi(fields[threads])
	return p, fields[state] != "Z" || count > 1 // the state is only that of the main thread
}

// processFile returns nothing if the process has ended, or if access is denied.
func processFile(pid int, name string) []byte {
	content, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/" + name)
	return content
}
