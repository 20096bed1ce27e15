package fsm

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
)

// indexAhead is how many milliseconds before its expiry a key may enter remembered.expiring. A floor replaces most keys
// long before that, so they never need to be indexed.
const indexAhead = 60_000

// idem is the memory of a request with an idempotency key. Immutable.
type idem struct {
	answer
	hash    []byte
	expires int64  // cluster time
	payer   string // see change.payer
	session string // in which the request ran; "" if it had none, or wrote several rooms
}

// expiryKey sorts idempotency keys by the time at which they expire.
func expiryKey(m *idem, key string) string {
	var at [8]byte
	binary.BigEndian.PutUint64(at[:], uint64(m.expires))
	return string(at[:]) + key
}

// setIdem keeps an answer under an idempotency key.
func (c *change) setIdem(key string, m *idem) {
	mem := &c.write().remembered
	old, replaced := writable(&mem.idems, c.s.gen).Set(key, m)
	if replaced {
		c.unindexExpiry(key, old)
	}
	if m.expires < mem.indexedUntil {
		writable(&mem.expiring, c.s.gen).Set(expiryKey(m, key), struct{}{})
	}
	if replaced && old.payer == m.payer && old.size(key) == m.size(key) { // as whenever a floor is raised
		return
	}
	if replaced {
		c.pay(old.payer, -old.size(key))
	}
	c.pay(m.payer, m.size(key))
}

// size is about the memory that an idempotency key takes. It can be in two trees.
func (m *idem) size(key string) int {
	return 190 + 2*len(key) + len(m.hash) + len(m.payer) + m.answer.size()
}

// dropExpiredIdems drops the idempotency keys whose time is over.
func (c *change) dropExpiredIdems() {
	if c.s.now >= c.ses.remembered.indexedUntil {
		c.indexExpiries(c.s.now + indexAhead)
	}
	later := requestKey(uint64(c.s.now) + 1)
	for range c.ses.remembered.expiring.len() {
		at, _, _ := c.ses.remembered.expiring.m.Min()
		if at >= later {
			return
		}
		c.dropIdem(at[len(later):])
	}
}

// indexExpiries adds the keys that expire before until to remembered.expiring.
func (c *change) indexExpiries(until int64) {
	mem := &c.write().remembered
	mem.idems.scan("", "", func(key string, m *idem) bool {
		if mem.indexedUntil <= m.expires && m.expires < until {
			writable(&mem.expiring, c.s.gen).Set(expiryKey(m, key), struct{}{})
		}
		return true
	})
	mem.indexedUntil = until
}

// unindexExpiry takes a key out of remembered.expiring, if it is there.
func (c *change) unindexExpiry(key string, m *idem) {
	if m.expires < c.ses.remembered.indexedUntil {
		writable(&c.write().remembered.expiring, c.s.gen).Delete(expiryKey(m, key))
	}
}

// dropIdem drops an idempotency key, if it is remembered.
func (c *change) dropIdem(key string) {
	if m, ok := writable(&c.write().remembered.idems, c.s.gen).Delete(key); ok {
		c.unindexExpiry(key, m)
		c.pay(m.payer, -m.size(key))
	}
}

// keyedIdem is an idem with its key in remembered.idems.
type keyedIdem struct {
	key string
	*idem
}

// idemsByExpiry returns all idempotency keys in the order of snapshots and hashes.
func (mem *remembered) idemsByExpiry() []keyedIdem {
	all := make([]keyedIdem, 0, mem.idems.len())
	mem.idems.scan("", "", func(key string, m *idem) bool {
		all = append(all, keyedIdem{key, m})
		return true
	})
	slices.SortFunc(all, func(a, b keyedIdem) int {
		return cmp.Or(cmp.Compare(a.expires, b.expires), strings.Compare(a.key, b.key))
	})
	return all
}
