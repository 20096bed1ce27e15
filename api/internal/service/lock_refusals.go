package service

import (
	"cmp"
	"context"
	"time"

	"conclave/api/internal/protocol"
	"conclave/fsm"
	"conclave/lock"
)

// Refusals of locks say more than the log's result: how much time the holder has left, which only the leader knows, and
// how a grant ended, which only recent events tell. Both are left out if they are not known.

// ExplainLocked adds the holder's time left to a refusal with the code locked. It may ask the leader.
func (s *Service) ExplainLocked(ctx context.Context, room string, err error) error {
	no, ok := err.(*fsm.Refusal)
	if !ok {
		return err
	}
	if no.Code != fsm.CodeLocked {
		return no
	}
	e := protocol.Refusal(no)
	if left, known := s.holderTimeLeft(ctx, cmp.Or(no.Details.Room, room), &no.Details); known {
		e.With("expires_in_ms", max(left.Milliseconds(), 0))
	}
	return e
}

// holderTimeLeft is the time left of the lease, or of the delay, that a refusal with the code locked is
// about.
func (s *Service) holderTimeLeft(ctx context.Context, room string, d *fsm.Details) (time.Duration, bool) {
	sess := s.node.View().Session(room)
	if sess == nil {
		return 0, false
	}
	ref, ok := holderRef(sess, d)
	if !ok {
		return 0, false
	}
	left, ok := s.node.TimeLeft(ctx, []fsm.LeaseRef{ref})[ref]
	return left, ok
}

func holderRef(sess *fsm.Session, d *fsm.Details) (fsm.LeaseRef, bool) {
	l := sess.Lock(d.Store, d.Key)
	switch {
	case l == nil:
		return fsm.LeaseRef{}, false
	case d.Fence == 0:
		return protocol.LeaseRef(sess, d.Store, d.Key, &lock.Holder{}), l.NotBefore != 0
	}
	if h := l.HolderWith(d.Fence); h != nil {
		return protocol.LeaseRef(sess, d.Store, d.Key, h), h.TTL > 0
	}
	return fsm.LeaseRef{}, false
}

// howGrantEnded is the state of the event that ended a grant: released, expired or broken. It is "" if the
// grant has not ended, if this node does not have the event any more, or if the caller may not see it.
func (s *Service) howGrantEnded(x *Sight, room, store, key string, fence uint64) string {
	ring := s.node.Ring(room)
	if ring == nil {
		return ""
	}
	// The fence is the revision of the grant, so the grant ended after it.
	from := max(fence, ring.Floor())
	for {
		frames, more, ok := ring.After(from, s.node.View().Rev(), 1<<20)
		if !ok {
			return "" // the ring has dropped these events
		}
		for _, f := range frames {
			for _, e := range f.Events {
				if e.Type == fsm.EventLock && e.Fence == fence && e.State != "acquired" && e.Key == key &&
					e.Store == store && (x.SeesEvent(e) || x.OwnEvent(e) != nil) {
					return e.State
				}
			}
			from = f.Rev
		}
		if !more {
			return ""
		}
	}
}

// ExplainNotHolder adds to a refused renewal or release how the grant ended, if the caller may see that: it may
// never have had that grant.
func (s *Service) ExplainNotHolder(by *fsm.Caller, room, store, key string, fence uint64, err error) error {
	no, ok := err.(*fsm.Refusal)
	if !ok || no.Code != fsm.CodeNotHolder {
		return err
	}
	e := protocol.Refusal(no).With("store", store).With("key", key)
	x, bad := s.SightOf(s.node.View(), room, by)
	if bad != nil {
		return e
	}
	if state := s.howGrantEnded(&x, room, store, key, fence); state != "" {
		e.With("reason", state)
	}
	return e
}
