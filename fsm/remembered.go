package fsm

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"slices"

	"conclave/lock"
)

// A session remembers the answers to requests, and repeated requests get them again. Each caller has a share of the
// memory, which depends on how much of it is free. So a caller that asks a lot uses up its own share, and others still
// have theirs.
const (
	rememberedWaits = 1024           // answers to acquires whose waits end together: as many as a connection has
	rememberedKeys  = 112 << 20      // bytes of idempotency keys: alone, a caller can write with 100 keys a second
	clientShare     = 16 << 10       // bytes of answers that a client always has: enough for 256 plain writes
	maxClientWaits  = 10_000         // waiting acquires of a client; one record of a snapshot holds them all
	rememberFor     = 10 * 60 * 1000 // ms of cluster time: keys, and clients that no peer uses
	unusedClients   = 1000           // that no peer uses, at most
)

// These are variables so that tests can lower them.
var (
	rememberedResults = 256      // answers of a client at least; see client.trim
	rememberedBytes   = 64 << 20 // of the answers to all clients
)

// remembered is what a session keeps of requests.
type remembered struct {
	clients   tree[*client]  // by subject and client
	idems     tree[*idem]    // by subject and idempotency key
	expiring  tree[struct{}] // the keys of idems, in the order in which they expire: see expiryKey
	shares    tree[int]      // bytes of idems by address, and by caller: see Caller.payer
	bytes     int            // of the answers of all clients
	idemBytes int
	sweepAt   int64 // number of clients at which dropUnusedClients runs again
}

// client is the memory of one client handle. A session may change its copy while that has the
// generation of the state.
type client struct {
	gen       uint64
	peer      string      // the last peer that used the handle, "" if none did
	address   string      // of the last use
	used      int64       // cluster time of the last use
	waits     tree[*wait] // acquires that wait for their lock, by requestKey: they are never dropped
	answers   []answer    // to all other requests, newest last. Readers share the array: append to it, or replace it
	bytes     int         // of answers
	newest    uint64      // the greatest request id so far
	forgotten uint64      // the greatest request id whose answer was dropped: unknown ids up to it are refused
}

// wait is the answer to an acquire that waits, and the place of the lock. Immutable.
type wait struct {
	answer
	lock string
}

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

// memoryKey is the key of a command's client, or idempotency key, in the memory. It includes the
// subject, so that nobody can ask for the answers of another, or replace them.
func (cmd *Command) memoryKey() string {
	if cmd.Client != "" {
		return place(cmd.Caller.User, cmd.Client)
	}
	return place(cmd.Caller.User, cmd.Idem)
}

// requestKey sorts requests by their ids.
func requestKey(id uint64) string { return string(binary.BigEndian.AppendUint64(nil, id)) }

// expiryKey sorts idempotency keys by the time at which they expire.
func expiryKey(m *idem, key string) string { return requestKey(uint64(m.expires)) + key }

// recallInSession finds the answer that a request got before. A refusal says that the request has no answer and must
// not be applied.
func (c *change) recallInSession(cmd *Command) (*Result, *Refusal) {
	s, key, now := c.ses, c.request, c.s.now
	if cmd.Client != "" {
		m, _ := s.remembered.clients.get(key)
		if a := m.find(cmd.Request); a != nil {
			if no := s.sameRequest(cmd, m, a); no != nil && c.has(requestsCompared) {
				return nil, no
			}
			return a.result(s.ID), nil
		}
		if m == nil && cmd.Request < cmd.Hello || m != nil && cmd.Request <= m.forgotten {
			return nil, forgotten()
		}
		return nil, nil
	}
	m, _ := s.remembered.idems.get(key)
	if m == nil || m.expires <= now {
		if floor, number := c.knownFloor(cmd); number < floor {
			return nil, forgotten()
		}
		return nil, nil
	}
	if !bytes.Equal(m.hash, cmd.Hash) {
		return nil, otherRequest("Idempotency-Key", keyUsed)
	}
	return m.result(s.ID), nil
}

// sameRequest refuses a command that is not the one that was answered under its id: two clients
// have the same name, or one has started its ids again.
func (s *Session) sameRequest(cmd *Command, m *client, a *answer) *Refusal {
	if a.asked != 0 && a.asked != cmd.checksum() {
		return otherRequest("id", "another request had this id: every client needs a random name and ids that grow")
	}
	if cmd.Kind == CommandJoin {
		if no := m.startsAgain(cmd.Request); no != nil {
			return no
		}
		if a.flags&answerArrived != 0 {
			return otherRequest("client",
				"another client has this name and got the answer to its hello: every client needs a random name")
		}
	}
	asker := s.Peer(peerID(a.by))
	if cmd.Caller.Kind == CallerPeer && asker != nil && asker.ID != cmd.Caller.Peer {
		return otherRequest("client", "another peer of the room has this client name: every client needs a random one")
	}
	return nil
}

// startsAgain refuses a hello with an id below that of a later request of its client. Its next requests would have the
// ids of earlier ones, and get their answers. The nil client has made no requests.
func (m *client) startsAgain(hello uint64) *Refusal {
	if m == nil || m.newest <= hello {
		return nil
	}
	return otherRequest("id",
		"the client has used later ids than that of this hello: every client needs a random name and ids that grow")
}

// greeted notes that the client of a peer's connection has the answer to its hello. The next hello with the same id is
// that of another client: without this, it would get the peer of the first one.
func (c *change) greeted(cmd *Command) {
	if c.ses == nil || cmd.Session != "" && cmd.Session != c.ses.ID {
		return
	}
	key := cmd.memoryKey()
	m, _ := c.ses.remembered.clients.get(key)
	if a := m.find(cmd.Request); a == nil || a.full == nil || a.full.Gen != cmd.Caller.Gen {
		return
	}
	m = c.writeClient(key, 0, m.address)
	m.answers = slices.Clone(m.answers)
	m.find(cmd.Request).flag(answerArrived, true)
}

// checksum is the checksum of a request over a socket. It is remembered with the answer, so that two tabs with one name
// get no wrong answers. The whole request or a SHA-256 would take more memory, and a forged checksum harms only its
// sender.
func (cmd *Command) checksum() uint32 { return crc32.ChecksumIEEE(cmd.Hash) }

// otherRequest refuses a request whose id or key another request had: it must not get that
// one's answer.
func otherRequest(field, message string) *Refusal {
	no := badRequest(field, message)
	no.Details.Reason = "request_id"
	return no
}

const keyUsed = "the key was used for another request"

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

// admit refuses a command whose answer the caller has no room to remember.
func (c *change) admit(cmd *Command) *Refusal {
	if !c.has(memoryInShares) {
		return c.admitByCount(cmd)
	}
	if cmd.Client != "" {
		m, _ := c.ses.remembered.clients.get(c.request)
		if m == nil {
			return c.within(Totals{Bytes: clientShare})
		}
		if cmd.Kind != CommandAcquire || cmd.Acquire.Wait == 0 || m.waiting(cmd.Request) != nil {
			return nil
		}
		if n := m.waits.len() + 1; n > maxClientWaits {
			return overLimit("waiting_acquires", maxClientWaits, n)
		}
		return nil
	}
	c.dropExpiredIdems()
	c.raiseFloor(cmd, false)
	return c.roomForIdem(cmd.Caller.payer())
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

// givesBack reports whether a command only ends something that the caller has. It is applied even if its answer cannot
// be remembered: a repeat finds nothing to end.
func (cmd *Command) givesBack() bool {
	switch cmd.Kind {
	case CommandEnd, CommandLeave, CommandCancel:
		return true
	}
	return cmd.Kind == CommandTxn && cmd.Txn.Single && cmd.Txn.Then[0].Kind == OpRelease
}

// remember keeps the result of a command that admit has let through.
func (c *change) remember(cmd *Command, r Result) {
	if c.has(memoryInShares) {
		r = c.withoutValues(cmd, r)
	}
	a := newAnswer(cmd.Request, &r)
	if cmd.Client == "" {
		c.raiseFloor(cmd, true)
		c.setIdem(c.request, &idem{a, cmd.Hash, c.s.now + rememberFor, cmd.Caller.payer()})
		return
	}
	m := c.writeClient(c.request, cmd.Hello, cmd.Caller.Address)
	m.used = c.s.now
	switch {
	case r.Peer != "":
		m.peer = r.Peer
	case cmd.Caller.Kind == CallerPeer:
		m.peer = cmd.Caller.Peer
	}
	if c.has(requestsCompared) {
		a.asked = cmd.checksum()
		p := c.asker
		if p == nil || cmd.Kind != CommandTxn { // only a transaction surely leaves the peers as they were
			p = c.ses.Peer(cmd.Caller.Peer)
		}
		if p != nil {
			a.by = p.JoinedRev
		}
	}
	if r.Waiting > 0 {
		c.dropAnswer(m, a.id)
		m.addWait(c.s.gen, &wait{a, place(cmd.Acquire.Store, cmd.Acquire.Key)})
		return
	}
	c.addAnswer(m, a, rememberedResults)
}

// rememberWaitEnd replaces the remembered answer of an acquire whose wait is over.
func (c *change) rememberWaitEnd(w *lock.Waiter, r Result) {
	if w.Client != "" {
		key := place(w.User, w.Client)
		m, _ := c.ses.remembered.clients.get(key)
		if old := m.waiting(w.Request); old != nil {
			a := newAnswer(w.Request, &r)
			a.asked, a.by = old.asked, old.by
			c.addAnswer(c.writeClient(key, 0, m.address), a, rememberedWaits)
		}
		return
	}
	key := place(w.User, w.Idem)
	if m, _ := c.ses.remembered.idems.get(key); w.Idem != "" && m != nil {
		c.setIdem(key, &idem{newAnswer(0, &r), m.hash, m.expires, m.payer})
	}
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
		m = &client{gen: c.s.gen, forgotten: max(hello, 1) - 1}
		m.newest = m.forgotten
	case m.gen != c.s.gen:
		clone := *m
		clone.gen = c.s.gen
		m = &clone
	case m.address == address:
		return m
	}
	m.address = address
	s.remembered.clients.write(c.s.gen).Set(key, m)
	c.replaceCharge(before, m.charge())
	return m
}

// charge is what a client counts: at least the answers that it may always keep, because nobody asks for more room when
// they come.
func (m *client) charge() charge {
	if m == nil {
		return charge{}
	}
	return charge{m.address, Totals{Bytes: max(clientShare, m.bytes)}}
}

// addAnswer adds an answer to a client that writeClient returned, and drops its oldest ones
// beyond most. It also drops the oldest ones of a client that has more bytes than are still free.
func (c *change) addAnswer(m *client, a answer, most int) {
	mem, bytes, before := &c.ses.remembered, m.bytes, m.charge()
	m.add(c.s.gen, a)
	m.trim(most, max(clientShare, min(rememberedBytes-mem.bytes, c.spare(m.address))))
	mem.bytes += m.bytes - bytes
	c.replaceCharge(before, m.charge())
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
	c.replaceCharge(before, m.charge())
}

func (m *client) addWait(gen uint64, w *wait) {
	m.newest = max(m.newest, w.id)
	m.waits.write(gen).Set(requestKey(w.id), w)
}

// add adds an answer in the place of an older one with its id.
func (m *client) add(gen uint64, a answer) {
	m.bytes += a.size()
	switch old := m.find(a.id); {
	case old == nil:
	case old.waiting():
		m.waits.write(gen).Delete(requestKey(a.id))
	default: // a join that was repeated
		m.bytes -= old.size()
		m.answers = slices.Clone(m.answers)
		*m.find(a.id) = a
		return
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
func (m *client) keepNewest(most, limit int) {
	n, drop := len(m.answers), 0
	for ; drop < n-1 && (n-drop > most || m.bytes > limit); drop++ {
		m.bytes -= m.answers[drop].size()
		m.forgotten = max(m.forgotten, m.answers[drop].id)
	}
	kept := m.answers[drop:]
	m.answers = append(make([]answer, 0, len(kept)+len(kept)/4+1), kept...)
}

// setIdem keeps an answer under an idempotency key.
func (c *change) setIdem(key string, m *idem) {
	mem := &c.write().remembered
	old, replaced := mem.idems.write(c.s.gen).Set(key, m)
	expiring := mem.expiring.write(c.s.gen)
	if replaced {
		c.pay(old.payer, -old.size(key))
		expiring.Delete(expiryKey(old, key))
	}
	c.pay(m.payer, m.size(key))
	expiring.Set(expiryKey(m, key), struct{}{})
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
	var expired []string
	later := requestKey(uint64(c.s.now) + 1)
	c.ses.remembered.expiring.scan("", "", func(at string, _ struct{}) bool {
		if at < later {
			expired = append(expired, at)
		}
		return at < later
	})
	for _, at := range expired {
		c.dropIdem(at[len(requestKey(0)):])
	}
}

// dropIdem drops an idempotency key, if it is remembered.
func (c *change) dropIdem(key string) {
	if m, ok := c.ses.remembered.idems.get(key); ok {
		mem := &c.write().remembered
		mem.idems.write(c.s.gen).Delete(key)
		mem.expiring.write(c.s.gen).Delete(expiryKey(m, key))
		c.pay(m.payer, -m.size(key))
	}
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
		_, name := splitPlace(key)
		if p := c.ses.Peer(m.peer); m.waits.len() == 0 && (p == nil || p.Client != name) {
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
	mem.sweepAt = n + n/2 + 100 // so that the search costs little for each new client
}

func (c *change) dropClient(key string, m *client) {
	mem := &c.write().remembered
	mem.clients.write(c.s.gen).Delete(key)
	mem.bytes -= m.bytes
	c.replaceCharge(m.charge(), charge{})
}
