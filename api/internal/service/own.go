package service

import (
	"conclave/access"
	"conclave/api/internal/protocol"
	"conclave/fsm"
	"conclave/lock"
)

// A peer that may not read a key still sees its own grant of the key's lock, and its own claim. It must learn nothing
// more: neither who waits or comes next, nor a value that somebody else may have written.

// owns reports whether an entry with this binding is the caller's claim. What a backend binds to a peer only so that it
// ends with the peer is none.
func (x *Sight) owns(b fsm.Binding, store, key string) bool {
	return x.Self != "" && b.Peer == x.Self && (b.IsAuthor || x.mayEver(access.Claim, store, key))
}

func (x *Sight) mayEver(do access.Action, store, key string) bool {
	return x.May.May(do, store, key, access.Whatever)
}

// SeenEntry returns an entry as the caller sees it, nil if it does not. e may be nil.
func (x *Sight) SeenEntry(store string, e *fsm.Entry) *fsm.Entry {
	if e == nil || x.Reads(store, e.Key) {
		return e
	}
	if !x.owns(e.Binding(), store, e.Key) {
		return nil
	}
	own := *e
	if own.By = x.author(e.By); e.By.Peer != x.Self || e.Version > 1 { // a later version may be computed from a secret
		own.Value = []byte("null")
	}
	return &own
}

// author hides all authors but the caller.
func (x *Sight) author(by fsm.By) fsm.By {
	if by.Peer != x.Self {
		return fsm.By{Kind: fsm.CallerSystem}
	}
	return by
}

// OwnEvent returns what the caller is told in place of an event that it does not see, nil for nothing.
func (x *Sight) OwnEvent(e *fsm.Event) *fsm.Event {
	switch {
	case e.Type == fsm.EventLock && x.Self != "" && e.Owner.Peer == x.Self:
		return &fsm.Event{
			Type: e.Type, Rev: e.Rev, Store: e.Store, Key: e.Key, State: e.State, Holder: e.Holder, Fence: e.Fence,
			Data: e.Data,
		}
	case x.owns(e.Entry.Binding(), e.Store, e.Key):
		return &fsm.Event{Type: e.Type, Rev: e.Rev, Store: e.Store, Key: e.Key, Entry: x.SeenEntry(e.Store, e.Entry)}
	case x.owns(e.FormerBinding(), e.Store, e.Key):
		end := &fsm.Event{
			Type: fsm.EventDelete, Rev: e.Rev, At: e.At, By: x.author(e.By), Store: e.Store, Key: e.Key, Reason: "deleted",
		}
		if e.Reason == "expired" {
			end.Reason = e.Reason
		}
		return end
	}
	return nil
}

// SeenLock returns a lock as the caller sees it, nil if it does not. l may be nil.
func (x *Sight) SeenLock(store, key string, l *lock.Lock) *lock.Lock {
	if x.Reads(store, key) {
		return l
	}
	h := l.Holder(lock.Owner{Peer: x.Self})
	if h == nil {
		return nil
	}
	return (&lock.Record{Shared: l.Shared, Permits: l.Permits, Holders: []lock.Holder{*h}}).Lock()
}

// ReadOwn refuses a caller that may not read a key, and has neither its lock nor its claim.
func (x *Sight) ReadOwn(sess *fsm.Session, store, key string) error {
	if x.SeenLock(store, key, sess.Lock(store, key)) != nil || x.SeenEntry(store, sess.Entry(store, key)) != nil {
		return nil
	}
	return ReadKey(store, key)(x)
}

// watchesOwn reports whether a filter for a key that the caller may not read can be meant for its own claim or grant.
func (x *Sight) watchesOwn(f *protocol.Filter, key string) bool {
	return x.mayEver(access.Claim, f.Store, key) ||
		f.Types&protocol.TypesOfKeys == protocol.TypeOf(fsm.EventLock) && x.mayEver(access.Lock, f.Store, key)
}

// ReadKeyOrOwn is ReadKey, but leaves the decision about a peer to the handler.
func ReadKeyOrOwn(store, key string) func(*Sight) error {
	return func(x *Sight) error {
		if x.Self != "" {
			return nil
		}
		return ReadKey(store, key)(x)
	}
}

// Validate reports whether a fence is that of a current grant, and otherwise how the grant ended, if that is known. For
// a peer that may not read the key, only its own grants are valid. owner is as for protocol.Holds.
func (s *Service) Validate(
	x *Sight, sess *fsm.Session, store, key string, fence uint64, owner string,
) (valid bool, reason string, _ error) {
	seen := x.SeenLock(store, key, sess.Lock(store, key)).HolderWith(fence) != nil
	if seen {
		return protocol.Holds(sess, store, key, fence, owner), "", nil
	}
	if reason = s.howGrantEnded(x, sess.Room, store, key, fence); reason != "" || x.mayEver(access.Lock, store, key) {
		return false, reason, nil
	}
	return false, "", ReadKey(store, key)(x)
}
