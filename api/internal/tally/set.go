package tally

import "conclave/fsm"

// Set has the counters of one room. It reads each change once, however many of them count it. The zero value is empty.
type Set struct {
	counters map[Scope]*Counter
	lengths  map[int]int // how many counters have a prefix of each length

	// An entry is in changed if a frame has written or deleted it since base. So the set needs no copy of the keys.
	base    *fsm.Session
	changed map[[2]string]vote
}

// Add counts a new scope in the session that the set has reached.
func (s *Set) Add(scope Scope) *Counter {
	if s.counters == nil {
		s.counters, s.lengths = map[Scope]*Counter{}, map[int]int{}
	}
	c := &Counter{scope: scope, gates: map[int]*gate{}}
	c.recount(s.base)
	s.counters[scope] = c
	s.lengths[len(scope.Prefix)]++
	return c
}

// Remove ends the counting of a scope.
func (s *Set) Remove(scope Scope) {
	delete(s.counters, scope)
	if s.lengths[len(scope.Prefix)]--; s.lengths[len(scope.Prefix)] == 0 {
		delete(s.lengths, len(scope.Prefix))
	}
}

// Reached tells the set that it has been given all frames up to this state of the session.
func (s *Set) Reached(session *fsm.Session) { s.base, s.changed = session, nil }

// Recount starts again from a session, after frames were missed or another session has begun.
func (s *Set) Recount(session *fsm.Session) {
	s.Reached(session)
	for _, c := range s.counters {
		c.recount(session)
	}
}

// Apply counts the changes of the session's next frame, and returns the counters that it has changed.
func (s *Set) Apply(f *fsm.Frame) (changed []*Counter) {
	var counting []*Counter
	for _, e := range f.Events {
		if counting = s.appendCounting(counting[:0], e); len(counting) == 0 {
			continue
		}
		old, now := s.replace(e)
		for _, c := range counting {
			if c.changes++; c.changes == 1 {
				c.versionsBefore, changed = c.versions, append(changed, c)
			}
			c.add(old, -1)
			if c.add(now, 1); c.total == 0 {
				c.forgetReleased()
			}
		}
	}
	for _, c := range changed {
		c.passGates(c.versionsBefore, c.changes, f.Rev)
		c.changes = 0
		c.shrink()
	}
	return changed
}

// appendCounting appends the counters that an event concerns.
func (s *Set) appendCounting(list []*Counter, e *fsm.Event) []*Counter {
	if e.Type != fsm.EventPut && e.Type != fsm.EventDelete {
		return list
	}
	for n := range s.lengths {
		if n > len(e.Key) {
			continue
		}
		if c := s.counters[Scope{Store: e.Store, Prefix: e.Key[:n]}]; c != nil {
			list = append(list, c)
		}
	}
	return list
}

// replace notes a put or a delete, and returns the vote of its key before and after.
func (s *Set) replace(e *fsm.Event) (old, now vote) {
	key := [2]string{e.Store, e.Key}
	old, ok := s.changed[key]
	if !ok && s.base != nil {
		old = voteOf(s.base.Entry(e.Store, e.Key))
	}
	if s.changed == nil {
		s.changed = map[[2]string]vote{}
	}
	s.changed[key] = voteOf(e.Entry)
	return old, s.changed[key]
}
