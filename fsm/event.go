package fsm

import (
	"slices"
	"sync"

	"conclave/lock"
)

// EventType says what an event is about.
type EventType string

// The event types, as the wire names them.
const (
	EventPut     EventType = "put"
	EventDelete  EventType = "delete"
	EventLock    EventType = "lock"
	EventPeer    EventType = "peer"
	EventMessage EventType = "message"
	EventSession EventType = "session"

	// EventMessageDeleted says that a kept message is gone. Only watchers that ask for kept messages get it.
	EventMessageDeleted EventType = "message_deleted"
)

// Event is a change, or a message, that watchers receive. After it was published, only its cached encoding changes.
type Event struct {
	Type EventType
	Rev  uint64
	At   int64 // wall time, Unix ms
	By   By

	Store, Key string    // put, delete, lock
	Entry      *Entry    // put
	Replaced   *Replaced // put; nil unless a large value was replaced
	// State is, for a lock: acquired, released, expired, broken, queue; for a peer: joined, updated, detached,
	// attached, left; for a session: started, ended.
	State   string
	Owner   lock.Owner
	Holder  string // Owner as everybody may see it
	Fence   uint64
	Waiting int         // lock: the number of waiters
	Next    []string    // state queue: the first waiters, as everybody may see them
	Peer    *Peer       // peer
	Session string      // session
	Reason  string      // delete: deleted, expired, unbound, replaced; also of left peers and ended sessions
	Topic   string      // message
	Data    []byte      // message; lock, if it was acquired
	To      *Recipients // message
	ID      MessageID   // message, if it is kept; message_deleted
	Name    string      // message, if it is kept: see KeptMessage.Name

	was         *Binding // put, delete: see FormerBinding
	previousRev uint64   // put, delete: the revision of the former entry, or 0

	Denied Denial // peer; it stands here because that takes no space

	once    sync.Once
	encoded []byte

	sortOnce sync.Once
	sorted   *[4][]string // the lists of To, sorted for the first watcher
}

// Encoded returns the encoding of the event. encode is called once, and all watchers share the bytes, which must not be
// changed.
func (e *Event) Encoded(encode func(*Event) []byte) []byte {
	e.once.Do(func() { e.encoded = encode(e) })
	return e.encoded
}

// Binding says to which peer an entry is bound. It is zero if there is none.
type Binding struct {
	Peer     string
	IsAuthor bool // the peer has written the entry
}

// Binding returns the binding of an entry, which may be nil.
func (e *Entry) Binding() Binding {
	if e == nil || e.Bound == "" {
		return Binding{}
	}
	return Binding{e.Bound, e.By.Peer == e.Bound}
}

// FormerBinding returns the binding of the entry that a put or delete has replaced, unless the put has kept it. A peer
// learns from it that its claim is over, even if it may not read the key.
func (e *Event) FormerBinding() Binding {
	if e.was == nil {
		return Binding{}
	}
	return *e.was
}

// replacing notes the entry that an event replaces, which may be nil.
func (e *Event) replacing(old *Entry) *Event {
	if b := old.Binding(); b != (Binding{}) && b != e.Entry.Binding() {
		e.was = new(b)
	}
	return e
}

// Replaced is the entry that a put has replaced. Events keep it for large objects and arrays, so that watchers can be
// sent the difference. Like events, it is not part of the replicated state.
type Replaced struct {
	*Entry
	unchanged int // about how many bytes of the new value are as they were

	once    sync.Once
	encoded []byte
}

// Encoded returns the encoding of the put as a delta. encode is called once, and all watchers share the bytes.
func (r *Replaced) Encoded(encode func() []byte) []byte {
	r.once.Do(func() { r.encoded = encode() })
	return r.encoded
}

// Recipients says who gets a message. It is immutable.
type Recipients struct {
	Peers, Refs, Roles, Users []string // all empty: everybody
	Sender                    string   // the peer that sent it, "" if none did
	Echo                      bool     // the sender gets it too
}

// For reports whether a watcher may get the event. Package api also checks what the watcher may read. p is the
// watcher's peer as it is now, or nil if the watcher is no peer. Only messages have recipients. A message is not for
// peers that joined after it was sent. A watcher that is no peer gets it only if it is for everybody.
func (e *Event) For(p *Peer) bool {
	to := e.To
	switch {
	case to == nil:
		return true
	case p == nil:
		return to.everybody()
	case p.JoinedRev > e.Rev:
		return false
	case p.ID == to.Sender:
		return to.Echo
	}
	return to.everybody() || e.names(p)
}

// names reports whether one of the lists of To has a peer.
func (e *Event) names(p *Peer) bool {
	e.sortOnce.Do(func() {
		e.sorted = new([4][]string)
		for i, list := range e.To.lists() {
			e.sorted[i] = slices.Sorted(slices.Values(list))
		}
	})
	for i, name := range [...]string{p.ID, p.Ref, p.Role, p.User} {
		if _, ok := slices.BinarySearch(e.sorted[i], name); ok && name != "" {
			return true
		}
	}
	return false
}

func (to *Recipients) lists() [4][]string { return [4][]string{to.Peers, to.Refs, to.Roles, to.Users} }

func (to *Recipients) everybody() bool {
	return len(to.Peers)+len(to.Refs)+len(to.Roles)+len(to.Users) == 0
}
