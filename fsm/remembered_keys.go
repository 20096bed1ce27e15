package fsm

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// indexAhead is how many milliseconds before its expiry a key entered remembered.expiring before rules 15. That took a
// search of all keys, so now each is indexed at once.
const indexAhead = 60_000

// A command frees at most so many expired responses, and so many that a floor has passed. Timers free the rest.
const (
	freedByCommand = 64
	freedByFloor   = maxFreed - freedByCommand
)

// idem is the memory of a request with an idempotency key. Immutable.
type idem struct {
	answer
	hash    []byte
	expires int64  // cluster time
	payer   string // see change.payer
	session string // in which the request ran; "" if it had none, or wrote several rooms
}

// isIndexed reports whether an idempotency key belongs into remembered.expiring.
func (c *change) isIndexed(m *idem) bool {
	return c.has(responsesAreFreed) || m.expires < c.ses.remembered.indexedUntil
}

// setIdem keeps an answer under an idempotency key.
func (c *change) setIdem(key string, m *idem) {
	mem := &c.write().remembered
	old, replaced := writable(&mem.idems, c.s.gen).Set(key, m)
	if replaced {
		c.unindexExpiry(key, old)
	}
	if c.isIndexed(m) {
		writable(&mem.expiring, c.s.gen).Set(timedKey(m.expires, key), struct{}{})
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

// dropExpiredIdems drops idempotency keys whose time is over: at most so many, or before rules 15 all of them.
func (c *change) dropExpiredIdems(most int) {
	if !c.has(responsesAreFreed) {
		most = math.MaxInt
		if c.s.now >= c.ses.remembered.indexedUntil {
			c.indexExpiries(c.s.now + indexAhead)
		}
	}
	for range most {
		at, key, ok := firstDue(&c.ses.remembered.expiring)
		if !ok || at > c.s.now {
			return
		}
		c.dropIdem(key)
	}
}

// nextFreeing returns when a timer should free the session's expired responses, or latest if that is sooner.
func (c *change) nextFreeing(latest int64) int64 {
	if at, _, ok := firstDue(&c.ses.remembered.expiring); ok && c.has(responsesAreFreed) {
		return min(latest, at+freeAfter)
	}
	return latest
}

// indexAllExpiries completes remembered.expiring in all rooms, and reports whether any has a key.
func (s *State) indexAllExpiries() (found bool) {
	for _, holders := range [...]*tree[*Session]{&s.rooms, &s.memories} {
		for room, ses := range itemsOf(holders) {
			if c := (change{s: s, room: room, ses: ses}); ses.remembered.idems.len() > 0 {
				c.indexExpiries(forever)
				found = true
			}
		}
	}
	return found
}

// indexExpiries adds the keys that expire before until to remembered.expiring.
func (c *change) indexExpiries(until int64) {
	mem := &c.write().remembered
	mem.idems.scan("", "", func(key string, m *idem) bool {
		if mem.indexedUntil <= m.expires && m.expires < until {
			writable(&mem.expiring, c.s.gen).Set(timedKey(m.expires, key), struct{}{})
		}
		return true
	})
	mem.indexedUntil = until
}

// unindexExpiry takes a key out of remembered.expiring, if it is there.
func (c *change) unindexExpiry(key string, m *idem) {
	if c.isIndexed(m) {
		writable(&c.write().remembered.expiring, c.s.gen).Delete(timedKey(m.expires, key))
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
