//go:build unix

package job

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// jobScope identifies the processes of a job. It has a fixed size, because it is sent to the watchdog.
type jobScope struct {
	Group   int64    // the command's process group; 0 before it has started, and once it is empty
	Reaper  int64    // `conclave lock`, which adopts the job's orphans; 0 if it has unrelated children
	Helpers [2]int64 // the guard and the watchdog
	Mark    Mark
}

// sessionProcess is a running process.
type sessionProcess struct {
	pid, parent, group, session int
	name                        string
	started                     string // distinguishes it from a later process with the same pid
}

func (p sessionProcess) is(q sessionProcess) bool { return p.pid == q.pid && p.started == q.started }

// jobMembers finds and signals the processes of a job: its process group and, on Linux, all its other descendants in
// the session, and in those that su has opened.
type jobMembers struct {
	mu       sync.Mutex
	scope    jobScope
	known    map[int]sessionProcess // from the last scan: a process stays a member when its parent dies
	sessions suSessions
}

// newJobScope must be called before the command starts. This process may have inherited children, as after
// `tee log & exec conclave lock`. It then adopts their orphans too, so being its child proves nothing.
func newJobScope(mark Mark, helpers [2]*os.Process) jobScope {
	scope := jobScope{Reaper: int64(os.Getpid()), Mark: mark}
	for i, helper := range helpers {
		if helper != nil {
			scope.Helpers[i] = int64(helper.Pid)
		}
	}
	if slices.ContainsFunc(sessionProcesses(nil), scope.adopted) {
		scope.Reaper = 0
	}
	return scope
}

func (s jobScope) adopted(p sessionProcess) bool {
	return s.Reaper != 0 && int64(p.parent) == s.Reaper && !slices.Contains(s.Helpers[:], int64(p.pid))
}

func (s jobScope) includes(p sessionProcess) bool {
	return s.Group != 0 && int64(p.group) == s.Group || s.adopted(p) ||
		bytes.Contains(processFile(p.pid, "environ"), s.Mark[:])
}

// scan returns the job's group, or 0 if that is empty, and on Linux all its running processes by pid.
func (m *jobMembers) scan() (group int, members map[int]sessionProcess) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.scope.Group != 0 && errors.Is(syscall.Kill(-int(m.scope.Group), 0), syscall.ESRCH) {
		m.scope.Group = 0 // the number may be reused
	}
	if m.sessions == nil {
		m.sessions = suSessions{}
	}
	for {
		all := sessionProcesses(m.sessions)
		m.sessions.dropFinished(all)
		m.known = m.among(all)
		if !m.sessions.add(all, m.known) {
			return int(m.scope.Group), m.known
		}
	}
}

// among selects the job's processes.
func (m *jobMembers) among(all []sessionProcess) map[int]sessionProcess {
	own, _ := unix.Getsid(0)
	members := map[int]sessionProcess{}
	for _, p := range all {
		if m.sessions[p.session] != nil || p.session == own && (m.known[p.pid].is(p) || m.scope.includes(p)) {
			members[p.pid] = p
		}
	}
	for before := 0; before != len(members); {
		before = len(members)
		for _, p := range all {
			if _, ok := members[p.parent]; ok && p.session == own {
				members[p.pid] = p
			}
		}
	}
	return members
}

// running scans twice before it returns false, because one scan can miss a process that forks and exits.
func (m *jobMembers) running() bool {
	for range 2 {
		if group, members := m.scan(); group != 0 || len(members) > 0 {
			return true
		}
	}
	return false
}

// signal sends SIGTERM and SIGKILL to the whole job, and other signals to its group, as a terminal does.
func (m *jobMembers) signal(sig os.Signal) {
	group, members := m.scan() // first, while the parents are alive
	m.keepSessions()
	if group != 0 {
		signalAndContinue(-group, sig.(syscall.Signal))
	}
	switch sig {
	case syscall.SIGTERM:
		nested := underNestedLocks(members)
		for pid, p := range members {
			if p.group != group && !nested[pid] {
				signalAndContinue(pid, syscall.SIGTERM)
			}
		}
	case syscall.SIGKILL:
		m.killAll()
	}
}

// killAll repeats until it finds no new process, because one may fork between a scan and its signal.
func (m *jobMembers) killAll() {
	killed := map[int]bool{}
	for before := -1; before != len(killed); {
		before = len(killed)
		_, members := m.scan()
		m.keepSessions()
		for pid := range members {
			if syscall.Kill(pid, syscall.SIGKILL) == nil {
				killed[pid] = true
			}
		}
	}
}

// underNestedLocks returns the descendants of each nested `conclave lock`, which it recognizes by its watchdog. That
// command forwards SIGTERM itself, and its job must not get two.
func underNestedLocks(members map[int]sessionProcess) map[int]bool {
	wrappers, nested := map[int]bool{}, map[int]bool{}
	for pid, p := range members {
		if bytes.HasSuffix(processFile(pid, "cmdline"), []byte("\x00"+watchdogArg+"\x00")) {
			_, wrappers[p.parent] = members[p.parent]
		}
	}
	for before := -1; before != len(nested); {
		before = len(nested)
		for pid, p := range members {
			if wrappers[p.parent] || nested[p.parent] {
				nested[pid] = true
			}
		}
	}
	return nested
}

// signalAndContinue lets a stopped process go on, so that it can handle the signal.
func signalAndContinue(pid int, sig syscall.Signal) {
	_ = syscall.Kill(pid, sig) // it may have ended
	_ = syscall.Kill(pid, syscall.SIGCONT)
}
