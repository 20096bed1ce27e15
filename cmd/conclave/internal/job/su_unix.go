//go:build unix

package job

import (
	"maps"
	"slices"
)

// userSwitchers open a session for the command that they wait for. Unlike setsid, they do not mean to detach it.
var userSwitchers = []string{"su", "runuser", "sudo"}

// suSession is a session that one of the userSwitchers has opened. It belongs to the job until both that program and its
// command have ended. What they leave behind is a daemon, unless the job was told to end before.
type suSession struct {
	su, leader sessionProcess
	ending     bool
}

// suSessions are indexed by the session's id.
type suSessions map[int]*suSession

// add records the sessions that members have opened, and reports whether any is new.
func (s suSessions) add(all []sessionProcess, members map[int]sessionProcess) (added bool) {
	for _, p := range all {
		if p.pid == p.session && s[p.pid] == nil && slices.Contains(userSwitchers, members[p.parent].name) {
			s[p.pid], added = &suSession{su: members[p.parent], leader: p}, true
		}
	}
	return added
}

// dropFinished also drops the empty sessions, whose ids may be reused.
func (s suSessions) dropFinished(all []sessionProcess) {
	maps.DeleteFunc(s, func(id int, session *suSession) bool {
		inUse := slices.ContainsFunc(all, func(p sessionProcess) bool { return p.session == id })
		running := slices.ContainsFunc(all, session.su.is) || slices.ContainsFunc(all, session.leader.is)
		return !inUse || !running && !session.ending
	})
}

// keepSessions makes the sessions of the last scan end with the job, even if their su ends first.
func (m *jobMembers) keepSessions() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, session := range m.sessions {
		session.ending = true
	}
}
