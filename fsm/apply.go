package fsm

import "slices"

// Outcome has the results of one log entry.
type Outcome struct {
	Frames    []RoomFrame
	Batches   []BatchOutcome
	WaitEnds  []WaitEnd
	Deadlines []Deadline
	Hashes    []HashRequest
	Results   []ResultFate
}

// HashRequest asks all replicas to hash their states, so that these can be compared. Each uses its state as of the same
// log entry. Hashing a View does not delay the commands that follow.
type HashRequest struct {
	Version     uint64 // of the hash; a replica with another version does not compare
	Part, Parts uint64 // the first part of the rooms to hash, and how many; see HashParts
	View        *View  // the state before the batches of the log entry
}

// RoomFrame is a frame with the room and session it belongs to.
type RoomFrame struct {
	Room, Session string
	Floor         uint64 // revision of the session's event before this frame; StartedRev-1 for the first
	Frame         *Frame
	Ended         bool     // it is the session's last frame
	Last          *Session // the session as it has ended, if it has
	Holder        string   // whose share of a node's memory its history takes; not part of the replicated state

	sessionBytes int // of a snapshot of the session after the frame, 0 if it has ended
	lasting      bool
}

// Apply applies one log entry: first its controls, then its batches. index and term are those of the raft entry.
//
// A command on which the program panics is refused as internal, and changes nothing. For this, the state returns to
// what it was before the entry. Then the entry is applied again, and each command can be undone alone. All replicas do
// the same, so they stay equal.
func (s *State) Apply(index, term uint64, p *LogEntry) *Outcome {
	out := s.applyForRings(index, term, p)
	for i := range out.Frames {
		out.Frames[i].Frame.fill()
	}
	return out
}

// applyForRings is Apply without Frame.fill, which the rings call for their readers.
func (s *State) applyForRings(index, term uint64, p *LogEntry) *Outcome {
	if rules := p.Rules(); rules > s.rules {
		s.raise(rules)
	}
	before := s.copy()
	if out := s.run(index, term, p, false); out != nil {
		return out
	}
	s.restore(before)
	return s.run(index, term, p, true)
}

// run applies a log entry. With careful, a panic undoes only its own command. Without careful, run returns nil after a
// panic.
func (s *State) run(index, term uint64, p *LogEntry, careful bool) (out *Outcome) {
	if !careful {
		defer func() {
			if recover() != nil {
				out = nil
			}
		}()
	}
	s.index = index
	if p.Term == 0 || p.Term == term {
		s.now = max(s.now, p.Time) // the time of an earlier leader does not count: time has stood still since then
	}
	s.wall = p.Wall
	c := &change{s: s, wall: p.Wall, out: new(Outcome)}
	for i := range p.Controls {
		if ctl := &p.Controls[i]; !ctl.Kind.timer() || ctl.Term == term || skipTermCheck {
			c.contain(careful, func() { c.control(ctl) })
		}
	}
	c.out.Batches = make([]BatchOutcome, 0, len(p.Batches))
	commands := 0
	for i := range p.Batches {
		commands += len(p.Batches[i].Commands)
	}
	c.out.Frames = slices.Grow(c.out.Frames, commands) // most commands make one frame
	for i := range p.Batches {
		c.out.Batches = append(c.out.Batches, c.batch(&p.Batches[i], careful))
	}
	return c.out
}

// contain runs f. With careful, it undoes what f has changed if f panics, and returns false.
func (c *change) contain(careful bool, f func()) (ok bool) {
	if !careful {
		f()
		return true
	}
	before := c.save()
	defer func() {
		if recover() != nil {
			ok = false
			c.revert(before)
		}
	}()
	f()
	return true
}

// savepoint is the whole state and outcome at one moment. Unlike a mark, it can undo changes that have been committed.
type savepoint struct {
	state *State
	out   Outcome
}

func (c *change) save() savepoint { return savepoint{c.s.copy(), *c.out} }

func (c *change) revert(to savepoint) {
	c.s.restore(to.state)
	*c.out = to.out
}

// skip notes a raft entry that has nothing for the state.
func (s *State) skip(index uint64) { s.index = index }
