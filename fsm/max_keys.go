package fsm

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strings"

	"conclave/access"
)

// createdKey is a key that an operation creates, with the limits of which one must hold for it.
type createdKey struct {
	store, key string
	limits     []access.KeyLimit
	operation  int    // its index in the transaction
	peer       string // to which a claim is bound
	// first is the value with which it was created, if the limits of the right to create depend on its last value too.
	// They are then not among limits.
	first []byte
}

// withinMaxKeys checks the policy's max_keys for the keys that one operation creates. The edits are sorted. In a
// transaction of several operations it only notes the keys, because a later operation may delete others.
func (c *change) withinMaxKeys(store string, edits []edit) *Refusal {
	r := &c.rights
	if !r.policy.LimitsKeys() {
		return nil
	}
	var created []createdKey
	for i := range edits {
		if e := &edits[i]; e.old == nil && e.value != nil {
			c.touched += len(e.value)
			k := createdKey{store: store, key: e.key, operation: c.operationAt}
			if c.limitCreation(&k, e.value) {
				created = append(created, k)
			}
		}
	}
	if c.several || c.judgesResults() {
		c.created = append(c.created, created...)
		return nil
	}
	_, no := c.judgeCreated(created, edits)
	return no
}

// limitCreation adds the limits of the right to create a key. It returns false if that right has none.
func (c *change) limitCreation(k *createdKey, value []byte) bool {
	r := &c.rights
	if r.policy.HasSteps() && c.has(oneRuleAllowsAll) && !r.policy.Everywhere(r.Who, access.Create) {
		k.first = bytes.Clone(value) // which lines allow its step is known only after the last operation
		return true
	}
	limits := r.policy.KeyLimits(r.Who, k.store, k.key, value, c)
	k.limits = append(k.limits, limits...)
	return limits != nil || c.valueCheckAborted()
}

// resultWithinMaxKeys checks max_keys after the last operation of a transaction. It returns the one that is at fault.
func (c *change) resultWithinMaxKeys() (operation int, _ *Refusal) {
	if c.judgesResults() {
		return c.resultWithinQuotas()
	}
	gone := func(k createdKey) bool { return c.ses.Entry(k.store, k.key) == nil }
	return c.judgeCreated(slices.DeleteFunc(c.created, gone), nil)
}

// judgeCreated refuses the first key whose limits would all be exceeded after the edits, which are of its store.
func (c *change) judgeCreated(created []createdKey, edits []edit) (operation int, _ *Refusal) {
	type scan struct {
		store, prefix string
		most          int
	}
	counts := map[scan]int{}
	for i := range created {
		k := &created[i]
		allowed := slices.ContainsFunc(k.limits, func(limit access.KeyLimit) bool {
			at := scan{k.store, limit.Prefix, limit.Most}
			if _, known := counts[at]; !known && c.work >= 0 {
				counts[at] = c.ses.keysAfter(k.store, limit, edits, &c.work)
			}
			return counts[at] <= limit.Most
		})
		if c.work < 0 {
			return k.operation, c.overWork()
		}
		if !allowed {
			return k.operation, c.overMaxKeys(k, edits)
		}
	}
	return 0, nil
}

// overMaxKeys refuses a key. A caller that may not read the prefix learns only that it would have more than the limit.
func (c *change) overMaxKeys(k *createdKey, edits []edit) *Refusal {
	limit := k.limits[0]
	actual := limit.Most + 1
	if c.rights.MayAll(access.Read, k.store, limit.Prefix, nil) {
		all, unlimited := access.KeyLimit{Prefix: limit.Prefix, Most: math.MaxInt}, work(math.MaxInt32)
		actual = c.ses.keysAfter(k.store, all, edits, &unlimited)
		c.touched += scanCost * actual
	}
	no := overLimit(access.MemberMaxKeys, limit.Most, actual)
	no.Details.Store, no.Details.Key = k.store, k.key
	return no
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
	s.scan(store, limit.Prefix, "", func(string, packedEntry) bool {
		n++
		return w.spend(scanCost) && n <= limit.Most
	})
	return n
}

// mayAddKey is withinMaxKeys for an operation that creates one key. A key that the caller may claim is not limited.
func (c *change) mayAddKey(op *Operation, value []byte) *Refusal {
	r := &c.rights
	if !r.policy.LimitsKeys() || c.isClaim(op) || // see limitClaim
		op.Kind == OpPut && c.isCallers(op.Bind) && r.policy.MayStore(r.Who, access.Claim, op.Store, op.Key, value, c) {
		return nil
	}
	return c.withinMaxKeys(op.Store, []edit{{key: op.Key, value: value}})
}
