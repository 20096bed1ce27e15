package tally

import "conclave/fsm"

// Set has the counters of one room. It reads each change once, however many of them count it. The zero value is empty.
type Set struct {
	// Reserve is called before a change may make a counter grow to so many bytes, and after a counter was counted again.
	// It may Remove any counters. It may be nil.
	Reserve func(c *Counter, bytes int)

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
	c := &Counter{scope: scope, gates: map[Minimum]*gate{}}
	c.recount(s.base)
	s.counters[scope] = c
	s.lengths[len(scope.Prefix)]++
	return c
}

// Gate makes a counter keep results that are at least a minimum apart. It returns how many keys it had to count again for
// that, and at least 1 unless the counter had this gate already.
func (s *Set) Gate(c *Counter, minimum Minimum, recent Recent) (counted int) {
	if c.gates[minimum] != nil {
		return 0
	}
	if minimum.Users > 0 && c.authors == nil {
		c.count(s.base, true)
		counted = c.total
	}
	g := new(gate)
	counted += c.replay(map[Minimum]*gate{minimum: g}, recent)
	c.gates[minimum] = g
	return max(1, counted)
}

// Remove ends the counting of a scope.
func (s *Set) Remove(scope Scope) {
	*s.counters[scope] = Counter{scope: scope, removed: true} // Apply may still refer to it
	delete(s.counters, scope)
	if s.lengths[len(scope.Prefix)]--; s.lengths[len(scope.Prefix)] == 0 {
		delete(s.lengths, len(scope.Prefix))
	}
}

// Reached tells the set that it has been given all frames up to this state of the session.
func (s *Set) Reached(session *fsm.Session) { s.base, s.changed = session, nil }

// Recount starts again from a session, after frames were missed or another session has begun.
func (s *Set) Recount(session *fsm.Session, recent Recent) {
	s.Reached(session)
	for _, c := range s.counters {
		c.recount(session)
		c.replay(c.gates, recent)
		s.reserve(c, 0)
	}
}

// reserve reports whether a counter may grow by so many bytes.
func (s *Set) reserve(c *Counter, more int) bool {
	if bytes := c.Bytes() + more; !c.removed && bytes > c.Reserved && s.Reserve != nil {
		s.Reserve(c, bytes)
	}
	return !c.removed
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
			if !s.reserve(c, c.growth(now)) {
				continue
			}
			if c.change(old, now); c.changes == 1 {
				changed = append(changed, c)
			}
		}
	}
	for _, c := range changed {
		c.finish(f.Rev)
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
		for _, byItem := range [...]bool{false, true} {
			if c := s.counters[Scope{e.Store, e.Key[:n], byItem}]; c != nil {
				list = append(list, c)
			}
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
