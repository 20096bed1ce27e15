package fsm

import (
	"conclave/access"
	"conclave/lock"
)

// One command removes a peer with all that ends with it, and meanwhile no other room is served. So these limits are
// low. If a peer were removed in steps, others would see entries of a peer that has left.
const (
	maxBoundEntries = 1_000 // entries that are bound to one peer
	maxPeerLocks    = 2_000 // locks that one peer holds, and its places in the queues of locks
)

// lockPlaces returns how many may hold or wait for the locks of a session, all locks together. If they wait to share
// locks of one peer, all get them when it leaves, in one command. Each lock that the session may have can be held.
func (l *Limits) lockPlaces() int { return max(10_000, l.Peers, l.Locks) }

// canBind refuses to bind an entry to a peer that is gone or has too many. old is the entry as it is, nil if absent.
func (c *change) canBind(peer string, old *Entry) *Refusal {
	p := c.ses.Peer(peer)
	if p == nil || p.User != c.caller.User {
		if no := c.allow(access.Peers, "", ""); no != nil { // the answer would tell whether the peer is there
			return no
		}
	}
	if p == nil {
		return c.ses.gone(peer)
	}
	if old != nil && old.Bound == peer {
		return nil
	}
	if n, _ := c.ses.boundTo.get(peer); n >= maxBoundEntries && c.has(bindingsLimited) {
		return overLimit("bound_entries", maxBoundEntries, n+1)
	}
	return nil
}

// hasLockPlace refuses one more holder or waiter if the owner or the session has too many.
func (c *change) hasLockPlace(o lock.Owner) *Refusal {
	if !c.has(lockPlacesLimited) {
		return nil
	}
	if n, _ := c.ses.peerPlaces.get(o.Peer); n >= maxPeerLocks {
		if !c.has(peersCanBeBackends) || !c.ses.Peer(o.Peer).IsBackend() {
			return overLimit("peer_locks", maxPeerLocks, n+1)
		}
		if n >= BackendLocks {
			return overLimit("peer_locks", BackendLocks, n+1)
		}
	}
	return c.withinShare("lock_places", c.ses.Limits.lockPlaces(), c.ses.lockPlaces+1)
}

// countPlace counts a new holder or waiter of a lock, or with -1 one that is removed.
func (c *change) countPlace(o lock.Owner, address string, n int) {
	c.charge(charge{address, Totals{Bytes: n * lockPlaceBytes}})
	if o.Peer != "" {
		addCount(&c.write().peerPlaces, c.s.gen, o.Peer, n)
	}
}

// addCount adds n to a count. A count of 0 is not kept.
func addCount(counts *tree[int], gen uint64, name string, n int) {
	m := writable(counts, gen)
	if old, _ := m.Get(name); old+n > 0 {
		m.Set(name, old+n)
	} else {
		m.Delete(name)
	}
}
