package fsm

import (
	"cmp"
	"math"

	"conclave/access"
)

// Totals are how much all sessions of the cluster hold together, or may hold. With these limits a node does not run out
// of memory, and all replicas refuse the same request. As a limit, 0 means none.
type Totals struct {
	Rooms int `cbor:"1,keyasint,omitempty"`
	Bytes int `cbor:"2,keyasint,omitempty"` // about how much memory the contents take, with the remembered answers
	Peers int `cbor:"3,keyasint,omitempty"`
}

// callerShare says that one address may use a quarter of each total. See charge.
const callerShare = 4

// The default totals follow the node with the least memory, because each node holds everything. docs/sizing.md,
// "Memory", has the measured figures behind these numbers.
const (
	memoryPerByte = 8        // so many bytes of memory for each byte that sessions may hold
	memoryPerRoom = 64 << 10 // and for each room
	memoryPerPeer = 40 << 10
)

func defaultTotals(memory int) Totals {
	return Totals{Rooms: memory / memoryPerRoom, Bytes: memory / memoryPerByte, Peers: memory / memoryPerPeer}
}

// setTotals sets the limits that an operator has chosen: see Command.Limits.
func (s *State) setTotals(t *Totals) {
	for _, set := range [...]struct{ to, from *int }{
		{&s.chosen.Rooms, &t.Rooms}, {&s.chosen.Bytes, &t.Bytes}, {&s.chosen.Peers, &t.Peers},
	} {
		if *set.from != 0 {
			*set.to = max(0, *set.from)
		}
	}
	s.updateTotals()
}

// TotalsFollowMemory reports whether any limit is the default, which follows the node with the least memory.
func (v *View) TotalsFollowMemory() bool {
	return v.s.chosen.Rooms == 0 || v.s.chosen.Bytes == 0 || v.s.chosen.Peers == 0
}

// updateTotals computes the limits again after a node has registered or left, or an operator has changed them.
func (s *State) updateTotals() {
	least := 0
	s.nodes.scan("", "", func(_ string, n *node) bool {
		if n.Memory > 0 && (least == 0 || n.Memory < least) {
			least = n.Memory
		}
		return true
	})
	most := defaultTotals(least)
	if !s.has(moreBytesFit) {
		most.Bytes = least / 12
	}
	if !s.has(morePeersFit) {
		most.Peers = least / (128 << 10)
	}
	s.most = Totals{
		Rooms: cmp.Or(s.chosen.Rooms, most.Rooms),
		Bytes: cmp.Or(s.chosen.Bytes, most.Bytes),
		Peers: cmp.Or(s.chosen.Peers, most.Peers),
	}
}

// plus returns t with n times o added.
func (t Totals) plus(n int, o Totals) Totals {
	return Totals{t.Rooms + n*o.Rooms, t.Bytes + n*o.Bytes, t.Peers + n*o.Peers}
}

// lockPlaceBytes count for each place in a lock: as many as it takes with the most data, in a lock of its own.
const lockPlaceBytes = 1800

// charge is what something in a session counts in the totals. It counts for the address of the caller that put it
// there, so that nobody can use up the share of another: a room for the one that opened it, an entry for the last one
// that wrote it, a peer, a place in a lock and a remembered answer for those that they belong to. Without an address it
// counts for all together only. If entries counted for the room's opener or their first writer, visitors could use up
// their shares.
type charge struct {
	address string
	Totals
}

func (e *Entry) charge() charge {
	if e == nil {
		return charge{}
	}
	return charge{e.Address, Totals{Bytes: entryHead + size(e.Key, e.Value)}}
}

func (p *Peer) charge() charge {
	if p == nil {
		return charge{}
	}
	return charge{p.Address, Totals{Peers: 1, Bytes: peerHead + p.bytes()}}
}

// charge counts what the session holds more, or less, than before.
func (c *change) charge(x charge) { c.chargeAs(x, c.ses.Lasting) }

// chargeAs is charge. lasting says whether x also counts towards the limits of persistent rooms.
func (c *change) chargeAs(x charge, lasting bool) {
	if x.Totals == (Totals{}) {
		return
	}
	s := c.write()
	s.held = s.held.plus(1, x.Totals)
	addTotals(&s.callers, c.s.gen, x)
	c.s.count(x)
	if lasting {
		c.s.countLasting(x)
	}
}

// replaceCharge counts something that took the place of something else. Either may be zero.
func (c *change) replaceCharge(old, x charge) { c.replaceChargeAs(old, x, c.ses.Lasting) }

// chargeVisitor is replaceCharge for a peer or a remembered client. These go away after a visit, so they do not count
// towards the limits of persistent rooms.
func (c *change) chargeVisitor(old, x charge) {
	c.replaceChargeAs(old, x, c.ses.Lasting && !c.has(visitorsAreNotLasting))
}

func (c *change) replaceChargeAs(old, x charge, lasting bool) {
	if old.address == x.address {
		x.Totals = x.plus(-1, old.Totals)
	} else {
		c.chargeAs(charge{old.address, Totals{}.plus(-1, old.Totals)}, lasting)
	}
	c.chargeAs(x, lasting)
}

// chargeEnd counts a session that has ended: nothing in it counts any more.
func (c *change) chargeEnd(s *Session) {
	if s.Lasting {
		c.s.countLastingSession(s, -1)
	}
	s.remembered.clients.scan("", "", func(_ string, m *client) bool {
		c.s.removeSurplus(m.surplus)
		return true
	})
	rest := s.held
	s.callers.scan("", "", func(address string, t Totals) bool {
		c.s.count(charge{address, Totals{}.plus(-1, t)})
		rest = rest.plus(-1, t)
		return true
	})
	c.s.count(charge{Totals: Totals{}.plus(-1, rest)})
}

func (s *State) count(x charge) {
	s.held = s.held.plus(1, x.Totals)
	addTotals(&s.callers, s.gen, x)
}

// addTotals adds to the sum of an address. A sum of zero is not kept.
func addTotals(sums *tree[Totals], gen uint64, x charge) {
	if x.address == "" {
		return
	}
	m := writable(sums, gen)
	sum, _ := m.Get(x.address)
	if sum = sum.plus(1, x.Totals); sum == (Totals{}) {
		m.Delete(x.address)
	} else {
		m.Set(x.address, sum)
	}
}

// within refuses a command that is about to add more, if all sessions, or what counts for the caller's address, would
// then be above a limit.
func (c *change) within(more Totals) *Refusal {
	if c.s.most == (Totals{}) {
		return nil
	}
	address := c.caller.Address
	most, all := &c.s.most, c.s.held.plus(1, more)
	all.Bytes -= c.s.givesWay()
	theirs, _ := c.s.callers.get(address)
	theirs = theirs.plus(1, more)
	for _, t := range [...]struct {
		limit                   string
		more, most, all, theirs int
	}{
		{"rooms", more.Rooms, most.Rooms, all.Rooms, theirs.Rooms},
		{"bytes", more.Bytes, most.Bytes, all.Bytes, theirs.Bytes},
		{"peers", more.Peers, most.Peers, all.Peers, theirs.Peers},
	} {
		share := max(1, t.most/callerShare)
		switch {
		case t.more <= 0 || t.most == 0:
		case t.all > t.most:
			return overTotal(t.limit, t.most, t.all, "cluster")
		case t.all > c.unreserved(t.most):
			return reserved(overTotal(t.limit, c.unreserved(t.most), t.all, "cluster"))
		case t.limit == "rooms" && c.caller.Token == nil && c.has(backendOpensAllRooms):
			// Without tokens nothing tells the backend, which opens all rooms, from a user.
		case address != "" && t.theirs > share:
			return overTotal(t.limit, share, t.theirs, "caller")
		}
	}
	return nil
}

// Excess refuses a command that the state machine would refuse for its size: a message above the limit of the session,
// or values for which all rooms together have no room. Such a command need not be logged. Nil does not mean that the
// command fits.
func (v *View) Excess(cmd *Command) *Refusal {
	s := v.Session(cmd.Room)
	switch {
	case cmd.Txn == nil, cmd.Idem != "": // the latter may be a repeat, which gets the answer of the first request
		return nil
	case cmd.Txn.WritesOtherRooms():
		return nil // one room may shrink by what another grows
	case s == nil && (cmd.Open == nil || cmd.Session != ""), s != nil && cmd.Session != "" && cmd.Session != s.ID:
		return nil // there is another reason to refuse it
	case s != nil && cmd.Kind == CommandOpen:
		return nil // it changes nothing
	}
	var more Totals
	if s == nil {
		more.Rooms, s = 1, &Session{Limits: cmd.Open.Limits}
	}
	if cmd.Txn.Single && cmd.Txn.Then[0].Kind == OpSend {
		return s.fits(cmd.Txn.Then[0].Message)
	}
	if more.Bytes = s.growth(cmd.Txn); more.Bytes <= 0 {
		return nil
	}
	c := change{s: v.s, caller: cmd.Caller}
	no := c.within(more)
	if no != nil {
		if r, _ := v.Rights(cmd.Room, &cmd.Caller); !r.Everywhere(access.Read) {
			no.Details.Actual = 0 // see redact
		}
	}
	return no
}

// ValueOver refuses a transaction that would store a value of more than size bytes, in either branch. The refusal names
// limit, which is that of the room.
func (t *Txn) ValueOver(size, limit int) *Refusal {
	for _, ops := range [...][]Operation{t.Then, t.Else} {
		for i := range ops {
			op, longest := &ops[i], 0
			if op.Kind == OpPut || op.Kind == OpUpdate || op.Kind == OpAppend && !op.Unique {
				longest = len(op.Value)
			}
			for _, kv := range op.Set {
				longest = max(longest, len(kv.Value))
			}
			if longest > size {
				return overLimit("value_bytes", limit, longest)
			}
		}
	}
	return nil
}

// growth returns how many bytes of keys and values a transaction adds to the session. It is 0 if the transaction does
// more than to put values.
func (s *Session) growth(t *Txn) (bytes int) {
	if len(t.If) > 0 {
		return 0
	}
	sizes := make(map[string]int, len(t.Then)) // by place
	for i := range t.Then {
		op := &t.Then[i]
		if op.Kind != OpPut {
			return 0
		}
		at := place(op.Store, op.Key)
		before, written := sizes[at]
		if e := s.Entry(op.Store, op.Key); !written && e != nil {
			before = size(e.Key, e.Value)
		}
		sizes[at] = size(op.Key, op.Value)
		bytes += sizes[at] - before
	}
	return bytes
}

func overTotal(limit string, most, actual int, reason string) *Refusal {
	no := overLimit(limit, most, actual)
	no.Details.Reason = reason
	switch reason {
	case "caller":
		no.Message = "one caller would hold more than its share of the cluster's " + limit
	case "policy":
		no.Message = "all rooms under this room's policy would hold more " + limit + " than it allows"
	default:
		no.Message = "the cluster's limit of " + limit + " is reached"
	}
	return no
}

// FullestShares returns, for each total, how much of its share the caller uses that holds the most: 1 is all of it. It
// is 0 without a limit.
func (v *View) FullestShares() (rooms, bytes, peers float64) {
	return fullestShares(v.s.callers.scan, v.s.most)
}

// FullestLastingShares is like FullestShares, for the limits on persistent rooms.
func (v *View) FullestLastingShares() (rooms, bytes float64) {
	rooms, bytes, _ = fullestShares(v.s.lasting.scan, v.LastingLimits())
	return rooms, bytes
}

func fullestShares(scan func(string, string, func(string, Totals) bool), limits Totals) (rooms, bytes, peers float64) {
	var top Totals
	scan("", "", func(address string, t Totals) bool {
		if address != allLasting {
			top = Totals{max(top.Rooms, t.Rooms), max(top.Bytes, t.Bytes), max(top.Peers, t.Peers)}
		}
		return true
	})
	used := func(held, most int) float64 {
		if most == 0 {
			return 0
		}
		return float64(held) / float64(max(1, most/callerShare))
	}
	return used(top.Rooms, limits.Rooms), used(top.Bytes, limits.Bytes), used(top.Peers, limits.Peers)
}

// spare returns how many more bytes may count for an address.
func (c *change) spare(address string) int {
	s := c.s
	if s.most.Bytes == 0 {
		return math.MaxInt
	}
	left := c.unreserved(s.most.Bytes) - s.held.Bytes + s.givesWay()
	if address != "" {
		theirs, _ := s.callers.get(address)
		left = min(left, s.most.Bytes/callerShare-theirs.Bytes)
	}
	return max(0, left)
}
