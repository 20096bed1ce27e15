package fsm

import (
	"cmp"
	"slices"
)

// client is the memory of one client handle. A session may change its copy while that has the
// generation of the state.
type client struct {
	gen       uint64
	key       string      // in remembered.clients
	peer      string      // the last peer that used the handle, "" if none did
	address   string      // of the last use
	used      int64       // cluster time of the last use
	waits     tree[*wait] // acquires that wait for their lock, by requestKey: they are never dropped
	answers   []answer    // to all other requests, newest last. Readers share the array: append to it, or replace it
	bytes     int         // of answers
	newest    uint64      // the greatest request id so far
	forgotten uint64      // the greatest request id that was dropped or acknowledged: unknown ids up to it are refused
	departed  bool        // its peer has left: see departed_clients.go
	reserved  int32       // smallShare, clientShare or finishedShare; 0 before responsesGiveWay
	surplus   *surplus    // its entry in State.surplus, or nil
}

// wait is the answer to an acquire that waits, and the place of the lock. Immutable.
type wait struct {
	answer
	lock string
}

// find is the answer to a request, nil if there is none; the nil client has none. Repeated
// requests are recent, so it looks at the newest answers first.
func (m *client) find(id uint64) *answer {
	if m == nil || id > m.newest {
		return nil // most requests are new
	}
	if w := m.waiting(id); w != nil {
		return &w.answer
	}
	for i := len(m.answers) - 1; i >= 0; i-- {
		if m.answers[i].id == id {
			return &m.answers[i]
		}
	}
	return nil
}

// waiting is the wait of an acquire, nil if it does not wait. The nil client has none.
func (m *client) waiting(id uint64) *wait {
	if m == nil || m.waits.len() == 0 {
		return nil
	}
	w, _ := m.waits.get(requestKey(id))
	return w
}

// writeClient is a client's memory for writing. hello is the id of the hello of its connection: if the memory is new,
// nobody knows what became of earlier requests. From now on it counts for the address.
func (c *change) writeClient(key string, hello uint64, address string) *client {
	s := c.write()
	m, ok := s.remembered.clients.get(key)
	before := m.charge()
	switch {
	case !ok:
		if c.has(memoryInShares) &&
			(int64(s.remembered.clients.len()) >= s.remembered.sweepAt || s.remembered.crowded()) {
			c.dropUnusedClients()
		}
		m = &client{gen: c.s.gen, key: key, forgotten: max(hello, 1) - 1}
		m.newest = m.forgotten
	case m.gen != c.s.gen:
		clone := *m
		clone.gen = c.s.gen
		m = &clone
	case m.address == address:
		return m
	}
	m.address = address
	writable(&s.remembered.clients, c.s.gen).Set(m.key, m)
	c.chargeVisitor(before, m.charge())
	return m
}

// charge is what a client counts: at least the answers that it may always keep, because nobody asks for more room when
// they come. A departed client must renew its reservation first.
func (m *client) charge() charge {
	switch {
	case m == nil:
		return charge{}
	case m.reserved != 0 && m.departed:
		return charge{m.address, Totals{Bytes: m.head() + min(m.bytes, m.guaranteed())}}
	case m.reserved != 0:
		return charge{m.address, Totals{Bytes: int(m.reserved)}}
	case m.departed:
		return charge{m.address, Totals{Bytes: clientHead + m.bytes}}
	}
	return charge{m.address, Totals{Bytes: max(clientShare, m.bytes)}}
}

// addAnswer adds an answer to a client that writeClient returned, and drops its oldest ones
// beyond most. It also drops the oldest ones of a client that has more bytes than are still free.
func (c *change) addAnswer(m *client, a answer, most int) {
	mem, bytes, before := &c.ses.remembered, m.bytes, m.charge()
	a.flag(answerInFull, a.full != nil && a.full.Refusal != nil && c.has(refusalsCountInFull))
	m.add(c.s.gen, a)
	free := rememberedBytes - mem.bytes
	if !c.has(responsesGiveWay) { // since then, trimSurplus enforces the cluster's limit
		free = min(free, c.spare(m.address))
	}
	m.trim(most, max(clientShare, free))
	mem.bytes += m.bytes - bytes
	c.chargeVisitor(before, m.charge())
	c.countSurplus(m)
}

// dropAnswer drops the answer to an acquire that runs again: see runsAgain. A request has one answer, also after the
// next wait. Otherwise a replica that was given a snapshot would have another state.
func (c *change) dropAnswer(m *client, id uint64) {
	if id > m.newest {
		return
	}
	i := slices.IndexFunc(m.answers, func(a answer) bool { return a.id == id })
	if i < 0 {
		return
	}
	before, size := m.charge(), m.answers[i].size()
	m.bytes -= size
	c.ses.remembered.bytes -= size
	m.answers = slices.Concat(m.answers[:i], m.answers[i+1:])
	c.chargeVisitor(before, m.charge())
}

func (m *client) addWait(gen uint64, w *wait) {
	m.newest = max(m.newest, w.id)
	writable(&m.waits, gen).Set(requestKey(w.id), w)
}

// add adds an answer in the place of an older one with its id.
func (m *client) add(gen uint64, a answer) {
	m.bytes += a.size()
	switch old := m.find(a.id); {
	case old == nil:
	case old.waiting():
		writable(&m.waits, gen).Delete(requestKey(a.id))
	default: // a join that was repeated
		m.bytes -= old.size()
		m.answers = slices.Clone(m.answers)
		*m.find(a.id) = a
		return
	}
	if n := len(m.answers); n == cap(m.answers) { // append would double the array, which nothing counts
		m.answers = append(make([]answer, 0, n+n/3+1), m.answers...)
	}
	m.answers = append(m.answers, a)
	m.newest = max(m.newest, a.id)
}

// trim drops the oldest answers, but never the newest one. It waits until there are a quarter
// more than most, or than limit bytes, and then drops that quarter at once. So an answer is
// copied a few times at most, however many requests there are.
func (m *client) trim(most, limit int) {
	if len(m.answers) >= most+most/4 || m.bytes > limit+limit/4 {
		m.keepNewest(most, limit)
	}
}

// keepNewest drops the oldest answers beyond most, or beyond limit bytes, but never the newest one.
func (m *client) keepNewest(most, limit int) { m.dropOldest(1, most, limit) }

// dropOldest drops the oldest answers beyond most, or beyond limit bytes, as long as more than least are left.
func (m *client) dropOldest(least, most, limit int) {
	n, drop := len(m.answers), 0
	for ; drop < n-least && (n-drop > most || m.bytes > limit); drop++ {
		m.bytes -= m.answers[drop].size()
		m.forgotten = max(m.forgotten, m.answers[drop].id)
	}
	kept := m.answers[drop:]
	m.answers = append(make([]answer, 0, len(kept)+len(kept)/4+1), kept...)
}

// crowded reports whether the answers of clients take more than half of their memory.
func (m *remembered) crowded() bool { return m.bytes > rememberedBytes/2 }

// dropUnusedClients drops clients that no peer of the session uses and that wait for no lock: those that were not used
// for rememberFor, and half of the others if there are too many or the memory is crowded. Each address keeps its newest
// ones, so nobody can push out those of others. What a dropped client asks again is refused.
func (c *change) dropUnusedClients() {
	type unused struct {
		*client
		key   string
		newer int // how many newer ones its address has
	}
	var list []unused
	mem := &c.write().remembered
	mem.clients.scan("", "", func(key string, m *client) bool {
		if m.waits.len() == 0 && !c.ses.usesClient(key, m) {
			list = append(list, unused{m, key, 0})
		}
		return true
	})
	slices.SortStableFunc(list, func(a, b unused) int { return cmp.Compare(b.used, a.used) })
	seen := make(map[string]int)
	for i := range list {
		list[i].newer = seen[list[i].address]
		seen[list[i].address]++
	}
	slices.SortStableFunc(list, func(a, b unused) int { return cmp.Compare(a.newer, b.newer) })
	most := len(list)
	if most > unusedClients || mem.crowded() {
		most = min(most, unusedClients) / 2
	}
	for i, m := range list {
		if i >= most || m.used+rememberFor <= c.s.now {
			c.dropClient(m.key, m.client)
		}
	}
	n := int64(mem.clients.len())
	mem.sweepAt = n + n/2 + int64(unusedClients/10) // so that the search costs little for each new client
}

func (c *change) dropClient(key string, m *client) {
	mem := &c.write().remembered
	writable(&mem.clients, c.s.gen).Delete(key)
	mem.bytes -= m.bytes
	c.s.removeSurplus(m.surplus)
	c.chargeVisitor(m.charge(), charge{})
}
