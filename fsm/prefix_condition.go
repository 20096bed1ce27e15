package fsm

import "conclave/access"

// Prefix is a condition on all entries whose keys begin with Condition.Key. It holds if there are Count of them and
// none is newer than MaxRev.
//
// That is enough to show that a list which was read at MaxRev is unchanged: a write or a new key leaves a higher
// revision, and without those, a deletion lowers the number.
type Prefix struct {
	Count  uint64 `cbor:"1,keyasint,omitempty"`
	MaxRev uint64 `cbor:"2,keyasint,omitempty"`
}

// prefixHolds checks a condition on a prefix. Each entry that it looks at counts as work.
func (c *change) prefixHolds(cond *Condition, s *Session) bool {
	found, unchanged := uint64(0), true
	s.scan(cond.Store, cond.Key, "", func(_ string, e packedEntry) bool {
		found++
		unchanged = c.work.spend(scanCost) && e.rev() <= cond.Prefix.MaxRev && found <= cond.Prefix.Count
		return unchanged
	})
	return unchanged && found == cond.Prefix.Count
}

// prefixCost estimates the cost of a condition on a prefix.
func (s *Session) prefixCost(cond *Condition) int {
	st, ok := s.stores.get(cond.Store)
	if !ok {
		return 0
	}
	return scanCost * int(min(cond.Prefix.Count, uint64(st.entries.len())))
}

// mayReadAll refuses a caller that may not read every key with a prefix, whether it exists or not. Otherwise the
// condition would tell how many hidden keys there are, and when they change.
func (r *Rights) mayReadAll(store, prefix string) *Refusal {
	if r.MayAll(access.Read, store, prefix, nil) {
		return nil
	}
	no := Forbidden(access.Read, store, prefix)
	no.Message = "the caller's role does not allow this: it may not read all keys with this prefix"
	return no
}
