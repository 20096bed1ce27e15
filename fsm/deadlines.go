package fsm

import "conclave/lock"

// Deadlines calls f for every deadline of the state. A new leader starts its timers with them. It looks only at
// sessions, peers, locks and entries with a TTL, not at other entries. The order is the same on all replicas.
func (v *View) Deadlines(f func(Deadline)) {
	visit := func(s *Session) bool {
		s.deadlines(func(d Deadline) {
			d.Timer.Room, d.Timer.Session = s.Room, s.ID
			f(d)
		})
		return true
	}
	if d, ok := v.s.sequences.deadline(); ok {
		f(d)
	}
	v.s.memories.scan("", "", func(_ string, memory *Session) bool { return visit(memory) })
	v.Rooms("", "", visit)
}

func (s *Session) deadlines(f func(Deadline)) {
	if s.lingers() {
		f(lingerDeadline(s))
	}
	if !s.joined && s.Idle > 0 {
		f(idleDeadline(s))
	}
	if s.tidyAt != 0 {
		f(tidyDeadline(s))
	}
	if s.untold.pending() {
		f(changedDeadline(s))
	}
	s.Peers(func(p *Peer) bool {
		if p.Deadline != 0 {
			f(peerDeadline(p))
		}
		return true
	})
	s.timed.scan("", "", func(at string, _ struct{}) bool {
		store, key := splitPlace(at)
		f(entryDeadline(store, s.Entry(store, key)))
		return true
	})
	s.Locks(func(store, key string, l *lock.Lock) bool {
		for h := range l.Holders() {
			if h.TTL > 0 {
				f(leaseDeadline(store, key, h))
			}
		}
		for w := range l.Queue() {
			f(waitDeadline(store, key, w))
		}
		if l.NotBefore != 0 {
			f(delayDeadline(store, key, l))
		}
		if l.Untold {
			f(queueDeadline(store, key, l))
		}
		return true
	})
}

// NodeUse finds the rooms that still use nodes for which gone returns true: such a node serves an attached peer, or a
// waiter without a socket. For each room and node it calls f with the control that ends this (ControlNodeGone). The
// caller sets its Term.
func (v *View) NodeUse(gone func(node string, incarnation uint64) bool, f func(Control)) {
	v.Rooms("", "", func(s *Session) bool {
		for _, ctl := range s.nodeUse(gone) {
			f(ctl)
		}
		return true
	})
}

// nodeUse collects a session's peers by the node that serves them. There are few nodes, so a list is enough.
func (s *Session) nodeUse(gone func(node string, incarnation uint64) bool) (uses []Control) {
	use := func(node string, incarnation uint64) *Control {
		if node == "" || !gone(node, incarnation) {
			return nil
		}
		for i := range uses {
			if uses[i].Node == node && uses[i].Incarnation == incarnation {
				return &uses[i]
			}
		}
		uses = append(uses, Control{
			Kind: ControlNodeGone, Room: s.Room, Session: s.ID, Node: node, Incarnation: incarnation,
		})
		return &uses[len(uses)-1]
	}
	s.Peers(func(p *Peer) bool {
		if p.Attached {
			if ctl := use(p.Node, p.Incarnation); ctl != nil {
				ctl.Peers = append(ctl.Peers, PeerGen{p.ID, p.Gen})
			}
		}
		return true
	})
	s.Locks(func(_, _ string, l *lock.Lock) bool {
		for w := range l.Queue() {
			use(w.Node, w.Incarnation)
		}
		return true
	})
	return uses
}

// Lease returns the deadline of a lease as it is in the state. ok is false if the caller does not have the lease.
//
// r names the lock and its holder by Fence and Owner, or a peer. A lock without a TTL lasts as long as its peer, and
// has neither At nor TTL. If r names a lock without a fence, Lease returns the delay of the lock, which is no lease. A
// peer with a socket lasts as long as the socket.
func (v *View) Lease(r LeaseRef) (d Deadline, ok bool) {
	s := v.Session(r.Room)
	if s == nil || r.Session != "" && r.Session != s.ID {
		return Deadline{}, false
	}
	l := s.Lock(r.Store, r.Key)
	switch {
	case r.Key == "":
		p := s.Peer(r.Peer)
		if p == nil || !p.Attached {
			return Deadline{}, false
		}
		d = peerDeadline(p)
	case r.Fence == 0:
		if l == nil || l.NotBefore == 0 {
			return Deadline{}, false
		}
		d = delayDeadline(r.Store, r.Key, l)
	case !l.Guards(r.Owner, r.Fence):
		return Deadline{}, false
	default:
		d = leaseDeadline(r.Store, r.Key, l.HolderWith(r.Fence))
	}
	d.Timer.Room, d.Timer.Session = s.Room, s.ID
	return d, true
}

// Pending returns the present deadline of the thing that a timer ends. It finds a lease by its fence, a wait by its id,
// and everything else by its place, also if it has changed since the timer was made. ok is false if the thing no longer
// exists, or does not end by itself.
func (v *View) Pending(timer Control) (d Deadline, ok bool) {
	if timer.Kind == ControlTidySequences {
		return v.s.sequences.deadline()
	}
	s := v.s.holderOfResponses(timer.Room)
	if s == nil || timer.Session != "" && timer.Session != s.ID {
		return Deadline{}, false
	}
	d, ok = s.pending(&timer)
	d.Timer.Room, d.Timer.Session = s.Room, s.ID
	return d, ok
}

func (s *Session) pending(timer *Control) (Deadline, bool) {
	switch timer.Kind {
	case ControlLeaseEnd:
		if h := s.Lock(timer.Store, timer.Key).HolderWith(timer.Fence); h != nil && h.TTL > 0 {
			return leaseDeadline(timer.Store, timer.Key, h), true
		}
	case ControlWaitEnd:
		if w := s.Lock(timer.Store, timer.Key).Waiter(timer.Rev); w != nil {
			return waitDeadline(timer.Store, timer.Key, w), true
		}
	case ControlDelayEnd:
		if l := s.Lock(timer.Store, timer.Key); l != nil && l.NotBefore != 0 {
			return delayDeadline(timer.Store, timer.Key, l), true
		}
	case ControlTellQueue:
		if l := s.Lock(timer.Store, timer.Key); l != nil && l.Untold {
			return queueDeadline(timer.Store, timer.Key, l), true
		}
	case ControlEntryEnd:
		if e := s.Entry(timer.Store, timer.Key); e != nil && e.Expires != 0 {
			return entryDeadline(timer.Store, e), true
		}
	case ControlPeerEnd:
		if p := s.Peer(timer.Peer); p != nil && p.Deadline != 0 {
			return peerDeadline(p), true
		}
	case ControlLingerEnd:
		return lingerDeadline(s), s.lingers()
	case ControlTidy:
		return tidyDeadline(s), s.tidyAt != 0
	case ControlTellChanged:
		return changedDeadline(s), s.untold.pending()
	case ControlIdleEnd:
		return idleDeadline(s), !s.joined && s.Idle > 0
	}
	return Deadline{}, false
}
