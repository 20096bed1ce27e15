package service

import (
	"sync"
	"time"

	"conclave/api/internal/recent"
	"conclave/client/wire"
	"conclave/fsm"
)

// In each period, a node logs at most so many refusals, and each of them once. A forbidden cursor position repeats
// many times a second, and must not hide the others.
const (
	refusalPeriod     = 5 * time.Second
	refusalsPerPeriod = 20
)

// refusalLog limits the rate at which refusals are logged.
type refusalLog struct {
	mu     sync.Mutex
	since  time.Time
	logged map[string]bool
}

// LogsRefusals reports whether LogRefusal has any effect.
func (s *Service) LogsRefusals() bool { return s.cfg.LogRefusals && s.auth != nil }

// LogRefusal logs an error that a client gets, with the closest rule, if the room's policy has caused it.
func (s *Service) LogRefusal(room string, by *fsm.Caller, e *wire.Error) {
	v := s.node.View()
	why := recent.Explain(v, room, by, e)
	if why == "" {
		return
	}
	rights, _ := v.Rights(room, by)
	request := recent.RefusedAction(e)
	switch n := s.refusals.add(room + "\x00" + by.User + "\x00" + request + "\x00" + why); {
	case n > refusalsPerPeriod:
		s.log.Warn("refused by the policy: further refusals are left out for up to " + refusalPeriod.String())
	case n > 0:
		s.log.Warn("refused by the policy", "request", request, "user", by.User, "role", rights.Who.Role, "room", room,
			"why", why)
	}
}

// add returns the number of a refusal within its period, or 0 if it is a repetition or beyond the limit.
func (l *refusalLog) add(refusal string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.since) >= refusalPeriod {
		l.since, l.logged = time.Now(), map[string]bool{}
	}
	if l.logged[refusal] || len(l.logged) > refusalsPerPeriod {
		return 0
	}
	l.logged[refusal] = true
	return len(l.logged)
}
