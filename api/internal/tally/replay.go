package tally

import (
	"slices"

	"conclave/fsm"
)

// A gate that begins in the middle of a poll would have no result until many more people have voted, and so would the
// only viewer of a node after a reconnect. So a new gate first reads the session's recent frames. It then is exactly
// the gate that a node would have which had begun to count before them, and reveals nothing that such a node does not.

// Recent returns the last frames of a session without a gap, up to the state that the set has reached.
type Recent func() []*fsm.Frame

// eventsPerKey is how many events of other keys are skipped in the time that it takes to count a key.
const eventsPerKey = 16

// change is a put or delete under the prefix of a counter.
type change struct {
	rev      uint64
	old, now vote
}

// changesIn returns the last changes in frames for which the earlier vote of each key is known. Events do not have
// that, so a key's first one must create it. since is a revision just before these changes, 0 if none is known.
func (c *Counter) changesIn(frames []*fsm.Frame) (changes []change, since uint64, work int) {
	last := map[string]vote{}
	for _, f := range frames {
		known := true
		for _, e := range f.Events {
			if work++; !c.scope.counts(e) {
				continue
			}
			old, seen := last[e.Key]
			last[e.Key], work = voteOf(e.Entry), work+eventsPerKey
			known = known && (seen || e.Entry != nil && e.Entry.Version == 1)
			changes = append(changes, change{f.Rev, old, last[e.Key]})
		}
		if !known || len(changes) == 0 {
			changes, since = changes[:0], f.Rev
		}
	}
	return changes, since, work / eventsPerKey
}

// replay gives new gates the recent changes. It returns how many keys could have been counted in that time.
func (c *Counter) replay(gates map[Minimum]*gate, recent Recent) (work int) {
	if len(gates) == 0 {
		return 0
	}
	changes, since, work := c.changesIn(recent())
	all := c.gates
	c.gates, c.replaying = gates, true
	c.undo(changes)
	if since > 0 {
		c.releaseIfEmpty(since)
	}
	for i, x := range changes {
		if c.change(x.old, x.now); i+1 == len(changes) || changes[i+1].rev != x.rev {
			c.finish(x.rev)
		}
	}
	c.gates, c.replaying = all, false
	for _, g := range gates { // only the last result of each is ranked
		if g.released != nil {
			first := slices.IndexFunc(changes, func(x change) bool { return x.rev > g.released.Rev })
			if first < 0 {
				first = len(changes)
			}
			c.undo(changes[first:])
			*g.released = c.Result(g.released.Rev)
			c.redo(changes[first:])
		}
	}
	return work
}

func (c *Counter) undo(changes []change) {
	for _, x := range slices.Backward(changes) {
		c.add(x.now, -1)
		c.add(x.old, 1)
	}
}

func (c *Counter) redo(changes []change) {
	for _, x := range changes {
		c.add(x.old, -1)
		c.add(x.now, 1)
	}
}
