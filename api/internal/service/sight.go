package service

import (
	"context"

	"conclave/access"
	"conclave/api/internal/protocol"
	"conclave/fsm"
)

// Sight decides what a caller sees of a session: entries and locks that it may read, peers if it may see them, and
// messages that it may receive. A peer always sees itself, its grants and its claims (own.go). With the zero value the
// caller sees everything; only callers of a server without tokens have that.
type Sight struct {
	May  fsm.Rights
	Self string // the caller's peer, "" if it is none
}

// SightOf returns what a caller sees of a room as of a view. It refuses callers that were removed, or whose token was
// revoked.
func (s *Service) SightOf(v *fsm.View, room string, by *fsm.Caller) (Sight, error) {
	if s.auth == nil {
		return Sight{}, nil
	}
	may, no := v.Rights(room, by)
	if no != nil {
		return Sight{}, no
	}
	return Sight{may, by.Peer}, nil
}

// Allowed refuses a caller by its rights. This node may be behind, so it refuses only after a linearizable read.
func (s *Service) Allowed(ctx context.Context, room string, by *fsm.Caller, may func(*Sight) error) error {
	if s.auth == nil {
		return nil
	}
	x, err := s.SightOf(s.node.View(), room, by)
	if err == nil && may(&x) == nil {
		return nil
	}
	v, err := s.read(ctx)
	if err != nil {
		return err
	}
	if x, err = s.SightOf(v, room, by); err != nil {
		return err
	}
	return may(&x)
}

// NeverMay refuses a caller that may not do what a command does, whatever the state of the room.
func NeverMay(c *fsm.Command) func(*Sight) error {
	return func(x *Sight) error {
		if no := x.May.Never(c); no != nil {
			return no
		}
		return nil
	}
}

// HideSession replaces a result that tells a caller without the right whether the room has a session. r may be nil.
func (s *Service) HideSession(c *fsm.Command, r *fsm.Result) *fsm.Result {
	if r == nil || r.Changed || c.Caller.Token == nil {
		return r
	}
	may, _ := s.node.View().Rights(c.Room, &c.Caller)
	if no := may.Hides(c, r.Refusal); no != nil {
		return &fsm.Result{Rev: r.Rev, Cost: r.Cost, Refusal: no}
	}
	return r
}

// HasRights refuses a caller that is no peer and may do nothing at all.
func HasRights(x *Sight) error {
	if no := x.May.None(); no != nil && x.Self == "" {
		return no
	}
	return nil
}

func (x *Sight) Reads(store, key string) bool { return x.May.May(access.Read, store, key, nil) }

// Receives reports whether the caller may get the messages of a topic.
func (x *Sight) Receives(topic string) bool { return x.May.May(access.Receive, "", topic, nil) }

func (x *Sight) SeesPeer(id string) bool {
	return id == x.Self && id != "" || x.May.May(access.Peers, "", "", nil)
}

func (x *Sight) SeesEvent(e *fsm.Event) bool {
	switch e.Type {
	case fsm.EventPut, fsm.EventDelete, fsm.EventLock:
		return x.Reads(e.Store, e.Key)
	case fsm.EventPeer:
		return x.SeesPeer(e.Peer.ID)
	case fsm.EventMessage, fsm.EventMessageDeleted:
		return x.Receives(e.Topic)
	}
	return true // the session itself
}

// ReadKey refuses a caller that may not read a key.
func ReadKey(store, key string) func(*Sight) error {
	return func(x *Sight) error {
		if !x.Reads(store, key) {
			return fsm.Forbidden(access.Read, store, key)
		}
		return nil
	}
}

// ReceiveTopic refuses a caller that may not get the messages of a topic.
func ReceiveTopic(topic string) func(*Sight) error {
	return func(x *Sight) error {
		if !x.Receives(topic) {
			return fsm.Forbidden(access.Receive, "", topic)
		}
		return nil
	}
}

// KeepLock refuses a caller that has lost the right to the lock of a key. Conditions of the policy count only when a
// lock is granted.
func KeepLock(store, key string) func(*Sight) error {
	return func(x *Sight) error {
		if !x.May.May(access.Lock, store, key, access.Whatever) {
			return fsm.Forbidden(access.Lock, store, key)
		}
		return nil
	}
}

// Observe refuses a caller that may not watch a room without being a peer in it.
func Observe(x *Sight) error {
	if x.Self == "" && !x.May.May(access.Observe, "", "", nil) {
		return fsm.Forbidden(access.Observe, "", "")
	}
	return nil
}

// SeeAll refuses a caller that does not see the whole session.
func SeeAll(x *Sight) error {
	switch {
	case !x.May.Everywhere(access.Read):
		return fsm.Forbidden(access.Read, "", "")
	case !x.SeesPeer(""):
		return fsm.Forbidden(access.Peers, "", "")
	}
	return nil
}

// Anything refuses nobody: what the caller does not see is left out of the answer.
func Anything(*Sight) error { return nil }

// MayWatch refuses filters that name a key or a topic which the caller may not see. What it does not see of the names
// that fit a pattern with "*" is left out.
func MayWatch(fs protocol.Filters, x *Sight) error {
	if !x.May.Bound() {
		return nil
	}
	for _, f := range fs {
		for _, key := range f.Keys {
			if !protocol.IsPrefix(key) && f.Types&protocol.TypesOfKeys != 0 && !x.Reads(f.Store, key) &&
				!x.watchesOwn(&f, key) {
				return fsm.Forbidden(access.Read, f.Store, key)
			}
		}
		for _, topic := range f.Topics {
			if !protocol.IsPrefix(topic) && f.Types&protocol.TypeMessage != 0 &&
				!x.May.May(access.Receive, "", topic, nil) {
				return fsm.Forbidden(access.Receive, "", topic)
			}
		}
	}
	return nil
}

// MaySend refuses a caller that may never send this message.
func MaySend(by *fsm.Caller, m *fsm.Message) func(*Sight) error {
	send := protocol.SingleOp(fsm.Operation{Kind: fsm.OpSend, Message: m})
	return NeverMay(&fsm.Command{Kind: fsm.CommandTxn, Caller: *by, Txn: send})
}
