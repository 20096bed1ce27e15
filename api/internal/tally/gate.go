package tally

// Minimum says how far apart the results of a gate are. One of its fields is set.
type Minimum struct {
	Changes int // puts and deletes
	Users   int // different users who have put a key
}

// gate releases results that are at least a minimum apart. That must hold for all results that a client can collect, on
// any node and however often it reconnects, although nodes begin to count at different times and never tell each other
// what they have released.
//
// So the revisions that may be released are a function of the log alone. A *candidate* is a revision at which the sum
// of the keys' versions, or the number of users among their authors, passes a multiple of the minimum. Deletes lower
// these numbers, and transactions make them jump, so candidates can be too close together. A gate therefore releases a
// candidate only if it has itself seen the minimum without another candidate. Whatever any node has released before was
// a candidate, and so lies at least that far back.
type gate struct {
	// Since the last candidate, or since the gate began to count.
	changes   int
	users     map[string]struct{} // at most the minimum
	userBytes int

	released *Result // nil until the first release
}

// Released returns the latest result of each gate that has one. rev is the revision that the counter has reached. An
// empty tally reveals no value, so it is always released.
func (c *Counter) Released(rev uint64) map[Minimum]Result {
	if len(c.gates) == 0 {
		return nil
	}
	results := make(map[Minimum]Result, len(c.gates))
	c.releaseIfEmpty(rev)
	for minimum, g := range c.gates {
		if g.released != nil {
			results[minimum] = *g.released
		}
	}
	return results
}

func (c *Counter) releaseIfEmpty(rev uint64) {
	for _, g := range c.gates {
		if c.total == 0 {
			c.release(g, rev)
		}
	}
}

func (c *Counter) release(g *gate, rev uint64) {
	if g.released = (&Result{Rev: rev}); !c.replaying {
		*g.released = c.Result(rev)
	}
}

// forgetReleased is called when the last key has been deleted. The next poll must not show the result of the last one,
// which may have been hidden.
func (c *Counter) forgetReleased() {
	for _, g := range c.gates {
		g.released = nil
	}
}

// notePut tells the gates that a user has put a key.
func (c *Counter) notePut(user string) {
	for minimum, g := range c.gates {
		if _, seen := g.users[user]; seen || len(g.users) >= minimum.Users {
			continue
		}
		if g.users == nil {
			g.users = map[string]struct{}{}
		}
		g.users[user], g.userBytes = struct{}{}, g.userBytes+bytesPerName+len(user)
	}
}

// passGates is called after the changes of one revision.
func (c *Counter) passGates(rev uint64) {
	c.releaseIfEmpty(rev)
	for minimum, g := range c.gates {
		g.changes += c.changes
		before, now, step := c.versionsBefore, c.versions, uint64(minimum.Changes)
		if minimum.Users > 0 {
			before, now, step = uint64(c.usersBefore), uint64(c.users), uint64(minimum.Users)
		}
		if now/step > before/step {
			if g.changes >= minimum.Changes && len(g.users) >= minimum.Users {
				c.release(g, rev)
			}
			*g = gate{released: g.released}
		}
	}
}
