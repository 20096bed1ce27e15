package api

import (
	"cmp"

	"conclave/client/wire"
	"conclave/fsm"
)

// The limits of work through one node, in bytes: of a peer, of a room, and of all rooms. A room at its limit keeps the
// goroutine that applies the log busy for about an eighth of the time. The limit of a room also bounds the work of one
// token's subject in all rooms together.
var (
	peerWork = quota{perS: 2 << 20, burst: 4 << 20}
	roomWork = quota{perS: 32 << 20, burst: 16 << 20}
	nodeWork = quota{perS: 64 << 20, burst: 32 << 20}
)

// plainWork is the work of a plain write. Only work beyond it is charged to a peer, since the number of its writes is
// limited already, and to the node: so a plain write is never refused because of what other rooms do.
const plainWork = 2 << 10

// plainBytes is what a plain write takes in the log. Half of what is beyond counts as work, even if the command changes
// nothing: every node writes it to its disk.
const plainBytes = 1 << 10

// valueKey names an entry of a room.
type valueKey struct{ room, store, key string }

// untrackedBytes is the size up to which the value of a single put is not noted. An operation on such a value may be
// estimated at half of its cost, until settle corrects that.
const untrackedBytes = 400

// trackPending notes how many bytes a submitted transaction may add to values; with sign -1 it removes the
// note.
func (m *meter) trackPending(room string, t *fsm.Txn, sign int) {
	if t.Single && t.Then[0].Kind == fsm.OpPut && len(t.Then[0].Value) <= untrackedBytes {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	t.Brings(func(store, key string, bytes int) {
		at := valueKey{room, store, key}
		if m.pendingBytes[at] += sign * bytes; m.pendingBytes[at] == 0 {
			delete(m.pendingBytes, at)
		}
	})
}

// pendingValues returns to how many values the submitted transactions may add.
func (m *meter) pendingValues() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.pendingBytes)
}

// pending returns how many bytes the submitted transactions may add to a value.
func (m *meter) pending(room, store, key string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.pendingBytes[valueKey{room, store, key}]
}

// charge charges a command to its caller's buckets before it is submitted, and notes the work on its ticket.
func (s *Server) charge(c *fsm.Command, a arrival, t *ticket) *wire.Error {
	by := &c.Caller
	if c.Kind == fsm.CommandLeave && by.Kind == fsm.CallerPeer && c.Target == by.Peer {
		return nil // a peer can leave only once
	}
	slack := 0
	if a.repeat || releasesLock(c) {
		slack = window
	}
	v := s.node.View()
	t.work = v.Session(c.Room).Cost(c.Txn, func(store, key string) int {
		return s.meter.pending(c.Room, store, key)
	}) + v.PolicyCost(c) + t.logWork
	var draws [maxDraws]draw
	list := appendWrites(draws[:0], by, c.Room, a.session, a.quota, s.tokenQuota, false)
	list = s.appendWork(list, by, c.Room, a.session, 0, t.work)
	if bad := s.meter.take(slack, list...); bad != nil {
		return bad
	}
	if c.Txn != nil {
		s.meter.trackPending(c.Room, c.Txn, 1)
	}
	return nil
}

// settle corrects what a command was charged when its result r is known; r is nil if the outcome is
// unknown. It must be called for every command that writes values. Those that only release or cancel over a
// socket cost about what was estimated.
func (s *Server) settle(c *fsm.Command, t ticket, r *fsm.Result) {
	session, charged := t.session, t.work
	if charged > 0 && c.Txn != nil {
		s.meter.trackPending(c.Room, c.Txn, -1)
	}
	if charged == 0 || r == nil || r.Cost == 0 {
		return
	}
	if r.Refusal != nil && r.Refusal.Code == fsm.CodeForbidden {
		s.refund(c, session)
	}
	if work := r.Cost + t.logWork; work != charged {
		var draws [maxDraws]draw
		s.meter.correct(s.appendWork(draws[:0], &c.Caller, c.Room, session, charged, work)...)
	}
}

// refund gives back the write that a command was charged, because it was forbidden. It is in the log all the same,
// so refunds have a rate, too: otherwise nothing would stop a flood of such commands.
func (s *Server) refund(c *fsm.Command, session string) {
	if !s.meter.tryTake(bucket{kind: countRefunds, in: c.Room, who: c.Caller.User}, refundQuota) {
		return
	}
	var q quota
	if sess := s.node.View().Session(c.Room); sess != nil && sess.ID == session {
		q = quotaOf(sess)
	}
	draws := appendWrites(nil, &c.Caller, c.Room, session, q, s.tokenQuota, false)
	for i := range draws {
		draws[i].work = -1
	}
	s.meter.correct(draws...)
}

// appendWork appends the draws for the work of a command. before is the work that was charged already, 0
// if none was.
func (s *Server) appendWork(draws []draw, by *fsm.Caller, room, session string, before, work int) []draw {
	more := max(work, plainWork) - max(before, plainWork)
	if by.Kind == fsm.CallerPeer && session != "" && more != 0 {
		draws = append(draws, draw{bucket{kind: countWork, in: session, who: by.Peer}, peerWork, more})
	}
	if by.User != "" {
		who := cmp.Or(by.Address, by.User)
		if by.Token != nil {
			who = customer(by.Token.Key, by.User)
		}
		draws = append(draws, draw{bucket{kind: countTokenWork, who: who}, roomWork, work - before})
	} else if by.Address != "" && more != 0 {
		share := quota{nodeWork.perS * s.cfg.AddressShare / 100, nodeWork.burst * s.cfg.AddressShare / 100}
		draws = append(draws, draw{bucket{kind: countAddressWork, who: by.Address}, share, more})
	}
	if more != 0 {
		draws = append(draws, draw{bucket{kind: countNodeWork}, nodeWork, more})
	}
	return append(draws, draw{bucket{kind: countRoomWork, in: room}, roomWork, work - before})
}

// releasesLock reports whether a command may free a lock that others wait for. It is charged, but may
// exceed the limit: a caller that has written too fast must not keep a lock because of it.
func releasesLock(c *fsm.Command) bool {
	return c.Kind == fsm.CommandCancel ||
		c.Kind == fsm.CommandTxn && c.Txn.Single && c.Txn.Then[0].Kind == fsm.OpRelease
}
