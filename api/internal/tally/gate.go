package tally

// gate releases results that are at least a minimum number of changes apart. That must hold for all results that a
// client can collect, on any node and however often it reconnects, although nodes begin to count at different times
// and never tell each other what they have released.
//
// So the revisions that may be released are a function of the log alone. A *candidate* is a revision at which the sum
// of the keys' versions passes a multiple of the minimum. Deletes lower that sum, and transactions make it jump, so
// candidates can be too close together. A gate therefore releases a candidate only if it has itself seen the minimum
// number of changes without another candidate. Whatever any node has released before was a candidate, and so lies at
// least that far back.
type gate struct {
	changes  int     // since the last candidate, or since the gate began to count
	released *Result // nil until the first release
}

// Gate makes the counter keep results that are at least minChanges apart, from now on.
func (c *Counter) Gate(minChanges int) {
	if c.gates[minChanges] == nil {
		c.gates[minChanges] = new(gate)
	}
}

// Released returns the latest result of each gate that has one, by its minimum. rev is the revision that the counter
// has reached. An empty tally reveals no value, so it is always released.
func (c *Counter) Released(rev uint64) map[int]Result {
	if len(c.gates) == 0 {
		return nil
	}
	results := make(map[int]Result, len(c.gates))
	for minChanges, g := range c.gates {
		if c.total == 0 {
			g.released = new(c.Result(rev))
		}
		if g.released != nil {
			results[minChanges] = *g.released
		}
	}
	return results
}

// forgetReleased is called when the last key has been deleted. The next poll must not show the result of the last one,
// which may have been hidden.
func (c *Counter) forgetReleased() {
	for _, g := range c.gates {
		g.released = nil
	}
}

// passGates notes the changes of one revision. before is the sum of versions before them.
func (c *Counter) passGates(before uint64, changes int, rev uint64) {
	for minChanges, g := range c.gates {
		if g.changes += changes; c.total == 0 {
			g.released = new(c.Result(rev))
		}
		if step := uint64(minChanges); c.versions/step > before/step {
			if g.changes >= minChanges {
				g.released = new(c.Result(rev))
			}
			g.changes = 0
		}
	}
}
