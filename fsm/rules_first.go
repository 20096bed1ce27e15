package fsm

import "math"

import "conclave/lock"

// The first rules, where they need more than an if. Only log entries of the release 3b41128 get here.

// admitByCount is admit before memoryInShares: a session remembers a number of keys and of clients. That release also
// refused requests while the answers had more than 64 MiB. This depended on its wording, and is not repeated.
func (c *change) admitByCount(cmd *Command) *Refusal {
	var n, most int
	switch {
	case cmd.Client == "":
		c.dropExpiredIdems(math.MaxInt)
		n, most = c.ses.remembered.idems.len(), max(10_000, c.ses.Limits.WritesPerS*(rememberFor/1000))
	case c.ses.remembered.clients.has(c.request):
		return nil
	default:
		c.dropClientsByTime()
		n, most = c.ses.remembered.clients.len(), 2*c.ses.Limits.Peers+1000
	}
	if n >= most {
		return overLimit("request_memory", most, n+1)
	}
	return nil
}

// dropClientsByTime drops, every ten seconds, the clients whose peer has left and that were not used for rememberFor.
// Under these rules sweepAt is a cluster time.
func (c *change) dropClientsByTime() {
	if c.s.now < c.ses.remembered.sweepAt {
		return
	}
	mem := &c.write().remembered
	mem.sweepAt = c.s.now + 10_000
	for key, m := range itemsOf(&mem.clients) {
		if m.used+rememberFor <= c.s.now && c.ses.Peer(m.peer) == nil {
			c.dropClient(key, m)
		}
	}
}

// cancelKeepingGrant is a cancel over HTTP before cancelTakesGrantBack. If it comes after the grant, it gets the fence.
func (c *change) cancelKeepingGrant(x *Cancel, owner lock.Owner, r *Result) *Refusal {
	l := c.ses.Lock(x.Store, x.Key)
	waits := l.PlacesNamed(owner, x.Name)
	if h := l.Holder(owner); len(waits) == 0 && h != nil {
		r.Fence = h.Fence
		return nil
	}
	c.endWaits(x.Store, x.Key, waits, "cancelled")
	return waitOver(x.Store, x.Key, "cancelled")
}
