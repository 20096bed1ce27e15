package fsm

import "encoding/binary"

// idem is the memory of a request with an idempotency key. Immutable.
type idem struct {
	answer
	hash    []byte
	expires int64  // cluster time
	payer   string // see Caller.payer
}

// payer names the caller whose share a request uses. The address comes first, because one client can make many peers:
// together they have the share of their address.
func (c *Caller) payer() string { return place(c.Address, c.Peer) }

// expiryKey sorts idempotency keys by the time at which they expire.
func expiryKey(m *idem, key string) string {
	var at [8]byte
	binary.BigEndian.PutUint64(at[:], uint64(m.expires))
	return string(at[:]) + key
}

// roomForIdem refuses a payer that has no room for another idempotency key.
func (c *change) roomForIdem(payer string) *Refusal {
	// An address may use half as much as is free, and a caller as much as its address has left. So there is always
	// something for others.
	mem := &c.ses.remembered
	address, _ := splitPlace(payer)
	most := min(rememberedKeys-mem.idemBytes, c.spare(address)) / 2
	for _, name := range [...]string{address, payer} {
		used, _ := mem.shares.get(name)
		if used >= most {
			return overLimit("request_memory", most, used+1)
		}
		most -= used
	}
	return nil
}

// setIdem keeps an answer under an idempotency key.
func (c *change) setIdem(key string, m *idem) {
	mem := &c.write().remembered
	old, replaced := writable(&mem.idems, c.s.gen).Set(key, m)
	expiring := writable(&mem.expiring, c.s.gen)
	if replaced {
		expiring.Delete(expiryKey(old, key))
	}
	expiring.Set(expiryKey(m, key), struct{}{})
	if replaced && old.payer == m.payer && old.size(key) == m.size(key) { // as whenever a floor is raised
		return
	}
	if replaced {
		c.pay(old.payer, -old.size(key))
	}
	c.pay(m.payer, m.size(key))
}

// pay adds to the bytes of the idempotency keys of a caller, of its address, and of all.
func (c *change) pay(payer string, bytes int) {
	mem := &c.write().remembered
	mem.idemBytes += bytes
	address, _ := splitPlace(payer)
	c.charge(charge{address, Totals{Bytes: bytes}})
	for _, name := range [...]string{address, payer} {
		addCount(&mem.shares, c.s.gen, name, bytes)
	}
}

// size is about the memory that an idempotency key takes. It is in two trees.
func (m *idem) size(key string) int {
	return 190 + 2*len(key) + len(m.hash) + len(m.payer) + m.answer.size()
}

// dropExpiredIdems drops the idempotency keys whose time is over.
func (c *change) dropExpiredIdems() {
	later := requestKey(uint64(c.s.now) + 1)
	for range c.ses.remembered.expiring.len() {
		at, _, _ := c.ses.remembered.expiring.m.Min()
		if at >= later {
			return
		}
		c.dropIdem(at[len(later):])
	}
}

// dropIdem drops an idempotency key, if it is remembered.
func (c *change) dropIdem(key string) {
	if m, ok := c.ses.remembered.idems.get(key); ok {
		mem := &c.write().remembered
		writable(&mem.idems, c.s.gen).Delete(key)
		writable(&mem.expiring, c.s.gen).Delete(expiryKey(m, key))
		c.pay(m.payer, -m.size(key))
	}
}
