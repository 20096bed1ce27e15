package fsm

import (
	"slices"

	"conclave/lock"
)

// The linger never cuts a lease or a lock delay short: a session that has locks when its linger is over ends with the
// last of them. Somebody may be waiting for that end, so no lease is granted or renewed beyond the time until which the
// longest one could last at that moment (leasesUntil). A join lifts this limit, and so does making the session last.

// lingerEnd ends a session whose linger is over, or limits its leases.
func (c *change) lingerEnd() {
	c.breakBarredLeases()
	switch s := c.ses; {
	case s.activeLocks == 0 || !c.has(leasesOutlastLinger):
		c.end("empty")
	case s.leasesUntil == 0: // renewals are not logged, so each lease may just have been renewed
		c.write().leasesUntil = c.s.now + s.longestLease()
	}
}

// breakBarredLeases ends the grants that banned users have taken over HTTP. They must not keep a session beyond its linger.
func (c *change) breakBarredLeases() {
	if !c.has(bansEndLeases) || c.ses.users.len() == 0 {
		return
	}
	for at := range itemsOf(&c.ses.locks) {
		store, key := splitPlace(at)
		c.touched += scanCost
		holders := slices.Collect(c.ses.Lock(store, key).Holders())
		free := func(h *lock.Holder) bool { return h.Owner.Peer != "" || !c.ses.barred(h.Owner.Subject) }
		c.endHolds(store, key, slices.DeleteFunc(holders, free), "broken", false)
	}
}

// longestLease returns the longest TTL of the grants that are not passive and do not end with a peer, 0 if there are none.
func (s *Session) longestLease() (ttl int64) {
	s.Locks(func(_, _ string, l *lock.Lock) bool {
		for h := range l.Holders() {
			if h.Owner.Peer == "" && !h.Passive {
				ttl = max(ttl, h.TTL)
			}
		}
		return true
	})
	return ttl
}

// lingers reports whether the session needs the timer of its linger. While it waits for its locks, it does not.
func (s *Session) lingers() bool {
	return s.emptySince != 0 && (s.leasesUntil == 0 || s.activeLocks == 0)
}

// needsLinger reports whether a lease keeps the session from ending at once with its call or its last peer.
func (c *change) needsLinger() bool {
	return c.has(leasesOutlastLinger) && (c.ses.Linger > 0 || c.has(zeroLingerWaits)) &&
		(c.ses.leasesUntil != 0 || c.ses.longestLease() > 0)
}

// RefuseLease refuses to renew a lease at a cluster time, if that would postpone the end of a session whose linger is over.
func (v *View) RefuseLease(lease *Deadline, now int64) *Refusal {
	ses := v.Session(lease.Timer.Room)
	if ses.leasesUntil == 0 {
		return nil
	}
	h := ses.Lock(lease.Timer.Store, lease.Timer.Key).HolderWith(lease.Timer.Fence)
	return v.s.refuseLease(ses, now, lease.TTL, h != nil && h.Passive)
}

func (s *State) refuseLease(ses *Session, now, ttl int64, passive bool) *Refusal {
	if ses.leasesUntil == 0 || now+ttl <= ses.leasesUntil || passive {
		return nil
	}
	no := overLimit("linger", int(max(ses.leasesUntil-now, 0)), int(ttl))
	if s.has(endingRoomSaysSo) {
		no.Message = "the room is ending: everybody has left, and it waits only for its current leases"
	} else {
		no.Message = "the room is empty and its linger is over, so it ends with its current leases; " +
			"make it persistent with --lasting, or ?lasting=true on a write"
	}
	return no
}

// EndsAt returns when a session ends unless somebody uses it, in Unix ms, for display. It is 0 if a peer or a lock keeps
// the session, or if it never expires.
func (v *View) EndsAt(s *Session) int64 {
	switch offset := v.Wall() - v.Now(); {
	case s.activeLocks > 0:
	case s.emptySince != 0:
		return s.emptyUntil + offset
	case !s.joined && s.Idle > 0:
		return s.idleUntil + offset
	}
	return 0
}
