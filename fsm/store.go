package fsm

// store has the entries of one store. It may be changed in place while its generation is that of the state; its entries
// are immutable. A store without entries does not exist.
type store struct {
	gen     uint64
	name    string
	entries tree[packedEntry]
	bytes   int
}

// size returns how many bytes of a session an entry counts.
func size(key string, value []byte) int { return len(key) + len(value) }

// put stores an entry in place of old, which is nil if the key did not exist. It also updates the sums and indices. The
// caller has checked the limits.
func (c *change) put(name string, e, old *Entry) packedEntry {
	st, p := c.writeStore(name), packOver(name, e, old)
	writable(&st.entries, c.s.gen).Set(p.key(), p)
	c.countPut(st, e, old)
	return p
}

// countPut updates the sums and indices for an entry that has taken the place of old.
func (c *change) countPut(st *store, e, old *Entry) {
	c.touched += entryCost
	s, name := c.write(), st.name
	delta := size(e.Key, e.Value)
	if old != nil {
		delta -= size(old.Key, old.Value)
		c.unindex(name, old)
	} else {
		s.keys++
	}
	st.bytes += delta
	s.bytes += delta
	c.replaceCharge(old.charge(), e.charge())
	if e.Expires != 0 {
		writable(&s.timed, c.s.gen).Set(place(name, e.Key), struct{}{})
	}
	if e.Bound != "" {
		writable(&s.bound, c.s.gen).Set(place(e.Bound, place(name, e.Key)), struct{}{})
		addCount(&s.boundTo, c.s.gen, e.Bound, 1)
	}
}

// remove removes an entry, and its store if it was the last one.
func (c *change) remove(name string, e *Entry) {
	c.touched += entryCost
	s, st := c.write(), c.writeStore(name)
	writable(&st.entries, c.s.gen).Delete(e.Key)
	n := size(e.Key, e.Value)
	st.bytes -= n
	s.bytes -= n
	s.keys--
	c.replaceCharge(e.charge(), charge{})
	c.unindex(name, e)
	if st.entries.len() == 0 {
		writable(&s.stores, c.s.gen).Delete(name)
	}
}

// unindex removes an entry from the indices.
func (c *change) unindex(name string, e *Entry) {
	if e.Expires != 0 {
		writable(&c.ses.timed, c.s.gen).Delete(place(name, e.Key))
	}
	if e.Bound != "" {
		writable(&c.ses.bound, c.s.gen).Delete(place(e.Bound, place(name, e.Key)))
		addCount(&c.ses.boundTo, c.s.gen, e.Bound, -1)
	}
}

// writeStore returns a store for changes. It makes the store if the session has none with this name.
func (c *change) writeStore(name string) *store {
	s := c.write()
	st, ok := s.stores.get(name)
	switch {
	case !ok:
		st = &store{gen: c.s.gen, name: name}
	case st.gen != c.s.gen:
		clone := *st
		clone.gen = c.s.gen
		st = &clone
	default:
		return st
	}
	writable(&s.stores, c.s.gen).Set(name, st)
	return st
}

// fits checks the limits for a new value of a key. old is its present entry, nil if the key does not exist.
func (c *change) fits(op *Operation, value []byte, old *Entry) *Refusal {
	lim := &c.ses.Limits
	if len(value) > lim.ValueBytes {
		return overLimit("value_bytes", lim.ValueBytes, len(value))
	}
	if old != nil {
		return c.grows(op.Store, 0, len(value)-len(old.Value))
	}
	if no := c.mayAddKey(op, value); no != nil {
		return no
	}
	return c.grows(op.Store, 1, size(op.Key, value))
}

// grows checks the limits of a store that gets more keys and bytes, or fewer. A change that makes the store smaller is
// always allowed.
func (c *change) grows(name string, keys, bytes int) *Refusal {
	if no := c.withinBackendKeys(name, keys, bytes); no != nil {
		return no
	}
	lim := c.limits()
	if keys > 0 {
		total := keys
		if st, ok := c.ses.stores.get(name); ok {
			total += st.entries.len()
		} else if name != DefaultStore {
			if no := c.withinShare("stores", lim.Stores, c.storesInUse()+1); no != nil {
				return no
			}
		}
		if no := c.withinShare("keys_per_store", lim.KeysPerStore, total); no != nil {
			return no
		}
	}
	if bytes <= 0 {
		return nil
	}
	if no := c.withinShare("session_bytes", lim.SessionBytes, c.ses.bytes+bytes); no != nil {
		return no
	}
	return c.mayHold(Totals{Bytes: bytes})
}

// mayHold checks the limits beyond the session, before it stores more bytes: of its policy, and of the cluster.
func (c *change) mayHold(more Totals) *Refusal {
	if no := c.withinPolicy(more); no != nil {
		return no
	}
	if c.ses.Lasting {
		if no := c.withinLasting(more, more, c.caller.Token != nil); no != nil {
			return no
		}
	}
	return c.within(more)
}

// storesInUse returns how many stores count for the limit: those with entries. If a session may have only one, that is
// the default store.
func (c *change) storesInUse() int {
	if c.ses.Limits.Stores > 1 && c.has(emptyStoreIsNone) {
		return c.ses.stores.len()
	}
	return c.ses.countStores()
}

// countStores returns the number of stores. The default store counts also if it is empty.
func (s *Session) countStores() int {
	n := s.stores.len()
	if _, ok := s.stores.get(DefaultStore); !ok {
		n++
	}
	return n
}
