package fsm

import (
	"cmp"
	"slices"
	"strings"

	"conclave/access"
)

// withinMaxKeys checks the policy's max_keys for the keys that one operation creates. The edits are sorted. Keys are
// counted in the session as it is now, so each operation of a transaction sees those of the earlier ones.
func (c *change) withinMaxKeys(store string, edits []edit) *Refusal {
	r := &c.rights
	if !r.policy.LimitsKeys() {
		return nil
	}
	counts := map[access.KeyLimit]int{}
	fits := func(limit access.KeyLimit) bool {
		limit.Line = ""
		if _, known := counts[limit]; !known && c.work >= 0 {
			counts[limit] = c.ses.keysAfter(store, limit, edits, &c.work)
		}
		return counts[limit] <= limit.Most
	}
	for i := range edits {
		e := &edits[i]
		if e.old != nil || e.value == nil {
			continue
		}
		c.touched += len(e.value)
		limits := r.policy.KeyLimits(r.Who, store, e.key, e.value, c)
		allowed := limits == nil || slices.ContainsFunc(limits, fits)
		if c.work < 0 {
			return c.overWork()
		}
		if !allowed {
			no := overLimit(access.MemberMaxKeys, limits[0].Most, limits[0].Most+1)
			no.Details.Store, no.Details.Key = store, e.key
			return no
		}
	}
	return nil
}

// keysAfter returns how many keys a prefix will have after sorted edits. It stops counting above the limit.
func (s *Session) keysAfter(store string, limit access.KeyLimit, edits []edit, w *work) (n int) {
	first, _ := slices.BinarySearchFunc(edits, limit.Prefix, func(e edit, key string) int { return cmp.Compare(e.key, key) })
	for _, e := range edits[first:] {
		if !strings.HasPrefix(e.key, limit.Prefix) {
			break
		}
		if w.spend(scanCost); e.value != nil {
			n++
		}
		if e.old != nil {
			n--
		}
	}
	s.Entries(store, limit.Prefix, "", func(*Entry) bool {
		n++
		return w.spend(scanCost) && n <= limit.Most
	})
	return n
}

// mayAddKey is withinMaxKeys for an operation that creates one key. A key that the caller may claim is not limited.
func (c *change) mayAddKey(op *Operation, value []byte) *Refusal {
	r := &c.rights
	if !r.policy.LimitsKeys() ||
		op.Kind == OpPut && c.isCallers(op.Bind) && r.policy.MayStore(r.Who, access.Claim, op.Store, op.Key, value, c) {
		return nil
	}
	return c.withinMaxKeys(op.Store, []edit{{key: op.Key, value: value}})
}
