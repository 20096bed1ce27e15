package service

import (
	"context"
	"time"

	"conclave/api/internal/protocol"
	"conclave/fsm"
	"conclave/lock"
)

// TimeLeft asks the leader for the time left of leases. It asks nothing if there are none.
func (s *Service) TimeLeft(ctx context.Context, refs []fsm.LeaseRef) map[fsm.LeaseRef]time.Duration {
	if len(refs) == 0 {
		return nil
	}
	return s.node.TimeLeft(ctx, refs)
}

// FindLocks finds the locks of a page that the caller sees. The caller must ask for the time left of their leases.
func FindLocks(sess *fsm.Session, x *Sight, p protocol.Page) *protocol.LockPage {
	l := &protocol.LockPage{Page: p, Sess: sess}
	sess.LocksAfter(p.Prefix, p.After, func(store, key string, lk *lock.Lock) bool {
		if lk = x.SeenLock(store, key, lk); lk == nil {
			return true
		}
		if l.More = len(l.Found) == p.Limit || l.Bytes > protocol.MaxPageBytes; l.More {
			return false
		}
		l.Found = append(l.Found, protocol.NamedLock{Store: store, Key: key, Lock: lk})
		l.Bytes += fsm.LockBytes(lk)
		return true
	})
	return l
}

// PagePeers appends a page of those peers of a session that the caller sees.
func PagePeers(b []byte, sess *fsm.Session, x *Sight, p protocol.Page, who bool) *protocol.Pager {
	g := p.Begin(b)
	sess.PeersAfter(p.After, func(peer *fsm.Peer) bool {
		return !x.SeesPeer(peer.ID) ||
			g.Add(peer.ID, func(b []byte) []byte { return protocol.AppendPeerWith(b, peer, who) })
	})
	return g
}

// AppendEntries appends a page of those entries of a store that the caller sees.
func AppendEntries(b []byte, sess *fsm.Session, x *Sight, store string, p protocol.Page) []byte {
	g := p.Begin(b)
	sess.PeekEntries(store, p.Prefix, p.After, func(e *fsm.Entry) bool {
		e = x.SeenEntry(store, e)
		return e == nil || g.Add(e.Key, func(b []byte) []byte { return protocol.AppendEntry(b, e) })
	})
	return g.End()
}
