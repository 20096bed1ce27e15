package fsm

import "conclave/lock"

// No client can confirm its locks and claims within a grace below shortestGrace. It trusts them for gracelessLease
// instead, and may not know that its connection has ended. So its peer stays that long, and nobody else gets them.
const (
	shortestGrace  = 1000 // ms
	gracelessLease = 3000 // ms
)

func (c *change) hasShortGrace() bool { return c.ses.Grace < shortestGrace && c.has(holdersGetGrace) }

// holdersGrace returns how much longer than the session's grace a peer stays once it is detached.
func (c *change) holdersGrace(p *Peer) int64 {
	if !c.hasShortGrace() {
		return 0
	}
	holds := p.HasClaimed && len(placesOf(&c.ses.bound, p.ID)) > 0
	for _, at := range placesOf(&c.ses.peerLocks, p.ID) {
		holds = holds || c.ses.Lock(splitPlace(at)).Holder(lock.Owner{Peer: p.ID}) != nil
	}
	if !holds {
		return 0
	}
	return gracelessLease - c.ses.Grace
}

// noteClaims marks the peers to which a transaction has bound entries under a condition. That is what a claim is.
func (c *change) noteClaims(t *Txn, ops []Operation) {
	if !c.hasShortGrace() {
		return
	}
	for i := range ops {
		if ops[i].Bind == "" || ops[i].If == nil && len(t.If) == 0 {
			continue
		}
		if old := c.ses.Peer(ops[i].Bind); old != nil && !old.HasClaimed {
			p := *old
			p.HasClaimed = true
			c.putPeer(&p)
		}
	}
}

// Resumable is like Peer, but leaves out a peer that stays at this cluster time only for its locks and claims. If it
// could resume, released clients would keep locks that they have given up. It also leaves out a dismissed peer, whose
// user may join as a new one.
func (s *Session) Resumable(id string, now int64) *Peer {
	p := s.Peer(id)
	if p != nil && p.Dismissed {
		return nil
	}
	if p != nil && s.Grace < shortestGrace && p.ExtraGrace == gracelessLease-s.Grace && now >= p.Deadline-p.ExtraGrace {
		return nil
	}
	return p
}
