package service

import (
	"cmp"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
)

// The limits of work through one node, in bytes: of a peer, of a room, and of all rooms. A room at its limit keeps the
// goroutine that applies the log busy for about an eighth of the time. The limit of a room also bounds the work of one
// token's subject in all rooms together.
var (
	PeerWork = limit.Quota{PerS: 2 << 20, Burst: 4 << 20}
	RoomWork = limit.Quota{PerS: 32 << 20, Burst: 16 << 20}
	NodeWork = limit.Quota{PerS: 64 << 20, Burst: 32 << 20}
)

// PlainWork is the work of a plain write. Only work beyond it is charged to a peer, since the number of its writes is
// limited already, and to the node: so a plain write is never refused because of what other rooms do.
const PlainWork = 2 << 10

// fewParts is how many commands a request may have for each of them to fare like a write of its own.
const fewParts = 4

// plainBytes is what a plain write takes in the log. Half of what is beyond counts as work, even if the command changes
// nothing: every node writes it to its disk.
const plainBytes = 1 << 10

// charge charges a command to its caller's buckets before it is submitted, and notes the work on its ticket.
func (s *Service) charge(c *fsm.Command, a Arrival, t *Ticket) *wire.Error {
	by := &c.Caller
	if c.Kind == fsm.CommandLeave && by.Kind == fsm.CallerPeer && c.Target == by.Peer {
		return nil // a peer can leave only once
	}
	slack := 0
	if a.Repeat || a.Place > 1 || releasesLock(c) {
		slack = protocol.Window
	}
	v := s.node.View()
	sess := v.Session(c.Room)
	t.own = c.Txn
	if c.Txn.NamesOtherRooms() {
		parts := c.AppendByRoom(nil)
		t.own, t.others = parts[0].Txn, parts[1:]
	}
	t.work = s.estimate(sess, c.Room, t.own) + v.PolicyCost(c) + t.logWork
	for _, part := range t.others {
		t.work += s.estimate(v.Session(part.Room), part.Room, part.Txn)
	}
	t.backend = v.BackendPeer(sess, by)
	payer := payerOf(by, t.backend)
	var draws [limit.MaxDraws]limit.Draw
	list := draws[:0]
	if a.Place <= 1 {
		var quota limit.Quota
		if sess != nil && (t.backend == nil || !v.HasDefaultLimits(sess)) {
			quota = limit.QuotaOf(sess) // as it is now, because a backend may have raised it
		}
		list = limit.AppendWrites(list, by, c.Room, a.Session, quota, s.tokenQuotaOf(&payer), false)
	}
	list = s.AppendWork(list, &payer, c.Room, a.Session, t.used, t.used+t.work)
	for _, room := range t.written { // each sees the write, with the work of the whole transaction
		list = limit.AppendWrites(list, by, room, "", limit.Quota{}, s.tokenQuotaOf(&payer), false)
		list = append(list, roomWork(room, by, t.work))
	}
	key, most := backlogOf(c, &payer, t.work, a.Pipelined, slack > 0)
	if most > 0 && !s.backlog.take(key, t.work, most) {
		bad := s.limits.Meter.Refuse(limit.CountTokenWork, RoomWork, backlogPause)
		bad.Message = "work_per_s: this app's earlier writes are not applied yet; repeat the request"
		return bad
	}
	if bad := s.limits.Meter.Take(slack, list...); bad != nil {
		if most > 0 {
			s.backlog.give(key, t.work)
		}
		return bad
	}
	t.inBacklog, t.bulk = most > 0, key.bulk
	s.trackPending(c, t, 1)
	return nil
}

// estimate returns the work of a command in one room. The session and the transaction may be nil.
func (s *Service) estimate(sess *fsm.Session, room string, t *fsm.Txn) int {
	return sess.Cost(t, func(store, key string) int { return s.limits.Meter.Pending(room, store, key) })
}

// trackPending notes what a charged command may add to values, or with the sign -1 removes the note.
func (s *Service) trackPending(c *fsm.Command, t *Ticket, sign int) {
	if t.own != nil {
		s.limits.Meter.TrackPending(c.Room, t.own, sign)
	}
	for _, part := range t.others {
		s.limits.Meter.TrackPending(part.Room, part.Txn, sign)
	}
}

// payerOf returns the caller whose budgets a command draws on. A backend that has joined the room draws on the same ones
// as over HTTP. backend is the result of fsm.View.BackendPeer.
func payerOf(by *fsm.Caller, backend *fsm.Peer) fsm.Caller {
	if backend == nil {
		return *by
	}
	return fsm.Caller{Kind: fsm.CallerServer, User: backend.User, Token: backend.Token}
}

// tokenQuotaOf returns the rate limit for the logged writes of a token's user. The zero Quota is no limit.
func (s *Service) tokenQuotaOf(by *fsm.Caller) limit.Quota {
	if by.IsBackend() && !s.cfg.LimitsBackends {
		return limit.Quota{}
	}
	return s.TokenQuota
}

// Settle corrects what a command was charged when its result r is known; r is nil if the outcome is
// unknown. It must be called for every command that writes or releases. One that only cancels a wait
// costs about what was estimated.
func (s *Service) Settle(c *fsm.Command, t Ticket, r *fsm.Result) {
	if r != nil && r.Refusal != nil && !r.Repeated {
		s.Recent.Refused(s.node.View(), c, r.Refusal)
	}
	session, charged, payer := t.session, t.work, payerOf(&c.Caller, t.backend)
	if t.inBacklog {
		s.backlog.give(backlogKey{payer.Token.Key, t.bulk}, charged)
	}
	s.trackPending(c, &t, -1)
	s.Tenants.settle(t.pending)
	if charged == 0 || r == nil || r.Cost == 0 {
		return
	}
	if r.Refusal != nil && r.Refusal.Code == fsm.CodeForbidden && !t.part {
		s.refund(c, session)
	}
	if work := r.Cost + t.logWork; work != charged {
		var draws [limit.MaxDraws]limit.Draw
		list := s.AppendWork(draws[:0], &payer, c.Room, session, t.used+charged, t.used+work)
		for _, room := range t.written {
			list = append(list, roomWork(room, &payer, work-charged))
		}
		s.limits.Meter.Correct(list...)
	}
}

// ChargeWork charges the caller of a command for work that the node cannot refuse.
func (s *Service) ChargeWork(c *fsm.Command, work int) {
	v := s.node.View()
	payer := payerOf(&c.Caller, v.BackendPeer(v.Session(c.Room), &c.Caller))
	s.limits.Meter.Correct(s.AppendWork(nil, &payer, c.Room, c.Session, PlainWork, PlainWork+work)...)
}

// freeMessageWork is how much work on the fields and items of an ephemeral message only counts as CPU time.
const freeMessageWork = 128 << 10

// ChargeEphemeral charges the work budgets for an ephemeral message that the policy takes long to check.
func (s *Service) ChargeEphemeral(room, session string, by *fsm.Caller, m *fsm.Message) *wire.Error {
	if s.auth == nil {
		return nil
	}
	work := s.node.View().MessageCost(room, by, m)
	if work <= freeMessageWork {
		return nil
	}
	return s.limits.Meter.Take(0, s.AppendWork(nil, by, room, session, freeMessageWork, work)...)
}

// refund gives back the write that a command was charged, because it was forbidden. It is in the log all the same,
// so refunds have a rate, too: otherwise nothing would stop a flood of such commands.
func (s *Service) refund(c *fsm.Command, session string) {
	if !s.limits.Meter.TryTake(limit.Bucket{Kind: limit.CountRefunds, In: c.Room, Who: c.Caller.User}, limit.RefundQuota) {
		return
	}
	var q limit.Quota
	if sess := s.node.View().Session(c.Room); sess != nil && sess.ID == session {
		q = limit.QuotaOf(sess)
	}
	draws := limit.AppendWrites(nil, &c.Caller, c.Room, session, q, s.tokenQuotaOf(&c.Caller), false)
	for i := range draws {
		draws[i].Work = -1
	}
	s.limits.Meter.Correct(draws...)
}

// AppendWork appends the draws for the work of a command. before is the work that was charged already, 0
// if none was.
func (s *Service) AppendWork(draws []limit.Draw, by *fsm.Caller, room, session string, before, work int) []limit.Draw {
	more := max(work, PlainWork) - max(before, PlainWork)
	if by.Kind == fsm.CallerPeer && session != "" && more != 0 {
		draws = append(draws, limit.Draw{
			From:  limit.Bucket{Kind: limit.CountWork, In: session, Who: by.Peer},
			Quota: PeerWork, Work: more,
		})
	}
	if by.User != "" {
		who := cmp.Or(by.Address, by.User)
		if by.Token != nil {
			who = customer(by.Token.Key, by.User)
		}
		draws = append(draws, limit.Draw{
			From: limit.Bucket{Kind: limit.CountTokenWork, Who: who}, Quota: RoomWork,
			Work: work - before,
		})
	} else if by.Address != "" && more != 0 {
		share := limit.Quota{
			PerS:  NodeWork.PerS * s.cfg.AddressShare / 100,
			Burst: NodeWork.Burst * s.cfg.AddressShare / 100,
		}
		draws = append(draws, limit.Draw{
			From:  limit.Bucket{Kind: limit.CountAddressWork, Who: by.Address},
			Quota: share, Work: more,
		})
	}
	if more != 0 {
		draws = append(draws, limit.Draw{From: limit.Bucket{Kind: limit.CountNodeWork}, Quota: NodeWork, Work: more})
	}
	return append(draws, roomWork(room, by, work-before))
}

// roomWork returns the draw from the bucket that all callers of a room share.
func roomWork(room string, by *fsm.Caller, work int) limit.Draw {
	return limit.Draw{From: limit.Bucket{Kind: limit.CountRoomWork, In: room}, Quota: RoomWork, Work: work, User: by.User}
}

// releasesLock reports whether a command may free a lock that others wait for. It is charged, but may
// exceed the limit: a caller that has written too fast must not keep a lock because of it.
func releasesLock(c *fsm.Command) bool {
	return c.Kind == fsm.CommandCancel ||
		c.Kind == fsm.CommandTxn && c.Txn.Single && c.Txn.Then[0].Kind == fsm.OpRelease
}
