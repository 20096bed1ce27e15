package fsm

import (
	"bytes"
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
	clientShare     = 16 << 10       // the reservation of a client without floors: enough for 256 plain writes
	maxClientWaits  = 10_000         // waiting acquires of a client; one record of a snapshot holds them all
	rememberFor     = 10 * 60 * 1000 // ms of cluster time: keys, and clients that no peer uses
)

// These are variables so that tests can lower them.
var (
	rememberedResults = 256      // answers of a client at least; see client.trim
	rememberedBytes   = 64 << 20 // of the answers to all clients
	unusedClients     = 1000     // that no peer uses, at most
)

// remembered is what a session keeps of requests.
type remembered struct {
	clients   tree[*client]  // by subject and client
	idems     tree[*idem]    // by subject and idempotency key
	expiring  tree[struct{}] // the keys of idems by their expiry: see isIndexed
	shares    tree[int]      // bytes of idems by group, and by payer: see remembered_shares.go
	bytes     int            // of the answers of all clients
	idemBytes int
	sweepAt   int64 // number of clients at which dropUnusedClients runs again

	indexedUntil int64 // cluster time; not stored, and without effect on any result
}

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
			// A reused name gets the same error as while the response to the first join was there.
			if no := m.startsAgain(cmd.Request); no != nil && cmd.Kind == CommandJoin && c.has(socketsHaveAFloor) {
				return nil, no
			}
			return nil, forgotten()
		}
		return nil, nil
	}
	m := s.response(key, now)
	if m == nil {
		if c.recallFloor(s, cmd) {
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

// admit refuses a command whose answer the caller has no room to remember.
func (c *change) admit(cmd *Command) *Refusal {
	if !c.has(memoryInShares) {
		return c.admitByCount(cmd)
	}
	if cmd.Client != "" {
		m, _ := c.ses.remembered.clients.get(c.request)
		if m == nil || m.departed {
			if no := c.within(Totals{Bytes: c.reservationFor(cmd)}); no != nil {
				return no
			}
		}
		if m == nil || cmd.Kind != CommandAcquire || cmd.Acquire.Wait == 0 || m.waiting(cmd.Request) != nil {
			return nil
		}
		if n := m.waits.len() + 1; n > maxClientWaits {
			return overLimit("waiting_acquires", maxClientWaits, n)
		}
		return nil
	}
	c.dropExpiredIdems(freedByCommand)
	c.raiseFloor(cmd, false)
	return c.roomForIdem(c.payer(cmd))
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
	if c.inSequence() {
		c.keepInSequence(&c.sequence, idem{newAnswer(0, &r), cmd.Hash, c.s.now + rememberFor, c.payer(cmd), r.Session})
		return
	}
	c.withResponses(c.memory, func() { c.keepResponse(cmd, r) })
}

// keepResponse adds a result without values to the session of the change.
func (c *change) keepResponse(cmd *Command, r Result) {
	a := newAnswer(cmd.Request, &r)
	if cmd.Client == "" {
		c.raiseFloor(cmd, true)
		c.setIdem(c.request, &idem{a, cmd.Hash, c.s.now + rememberFor, c.payer(cmd), r.Session})
		return
	}
	m, _ := c.ses.remembered.clients.get(c.request)
	reserved := c.reservationAfter(cmd, m)
	m = c.writeClient(c.request, cmd.Hello, cmd.Caller.Address)
	c.reserve(m, reserved)
	if cmd.Floor != 0 && c.has(socketsHaveAFloor) {
		c.acknowledge(m, cmd)
		a.flag(answerImmediate, r.Waiting == 0 && !r.Repeated)
	}
	m.used = c.s.now
	switch {
	case r.Peer != "":
		m.peer = r.Peer
	case cmd.Caller.Kind == CallerPeer:
		m.peer = cmd.Caller.Peer
	}
	c.noteClientUse(cmd, m)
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
		c.countSurplus(m)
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
	c.rememberWaitEndInSequence(w.User, w.Idem, &r)
	key := place(w.User, w.Idem)
	if m, _ := c.ses.remembered.idems.get(key); w.Idem != "" && m != nil {
		c.setIdem(key, &idem{newAnswer(0, &r), m.hash, m.expires, m.payer, r.Session})
	}
}
