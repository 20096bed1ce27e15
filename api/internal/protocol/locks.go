package protocol

import (
	"net/netip"
	"strconv"
	"time"

	"conclave/fsm"
	"conclave/lock"
)

// AppendRenewed appends the answer to a renewal: the time left, or {} if the lease has no TTL.
func AppendRenewed(b []byte, left time.Duration) []byte {
	if left <= 0 {
		return append(b, '{', '}')
	}
	b = strconv.AppendInt(append(b, `{"expires_in_ms":`...), left.Milliseconds(), 10)
	return append(b, '}')
}

// Holds reports whether the fence belongs to a current grant, and to the owner if one is named: by the name that is
// its secret, or as everybody may see it.
func Holds(sess *fsm.Session, store, key string, fence uint64, owner string) bool {
	h := sess.Lock(store, key).HolderWith(fence)
	return h != nil && (owner == "" || h.Owner.String() == owner || sess.ShowOwner(h.Owner) == owner)
}

// AppendValid appends the answer about a fence without its closing brace. reason says how the grant ended,
// if that is known.
func AppendValid(b []byte, valid bool, reason string) []byte {
	b = append(b, `{"valid":`...)
	b = strconv.AppendBool(b, valid)
	return AppendText(b, "reason", reason)
}

// LeaseRefs appends the references by which the leader knows the leases of a lock's holders and the lock's
// delay.
func LeaseRefs(refs []fsm.LeaseRef, sess *fsm.Session, store, key string, l *lock.Lock) []fsm.LeaseRef {
	for h := range l.Holders() {
		if h.TTL > 0 {
			refs = append(refs, LeaseRef(sess, store, key, h))
		}
	}
	if l.NotBefore != 0 {
		refs = append(refs, LeaseRef(sess, store, key, &lock.Holder{}))
	}
	return refs
}

func LeaseRef(sess *fsm.Session, store, key string, h *lock.Holder) fsm.LeaseRef {
	return fsm.LeaseRef{Room: sess.Room, Session: sess.ID, Store: store, Key: key, Fence: h.Fence, Owner: h.Owner}
}

// TimeLeftOf looks up the time left of a lock's holder, or of the lock's delay if the holder is empty.
func TimeLeftOf(left map[fsm.LeaseRef]time.Duration, sess *fsm.Session, store, key string) timeLeft {
	return func(h *lock.Holder) (int64, bool) {
		d, ok := left[LeaseRef(sess, store, key, h)]
		return d.Milliseconds(), ok
	}
}

// LockPage is a page of locks with the time left of their leases.
type LockPage struct {
	Page
	Sess  *fsm.Session
	Found []NamedLock
	Bytes int  // about what they take on the wire
	More  bool // there are locks after them
	Who   bool // say who the owners are
	Left  map[fsm.LeaseRef]time.Duration
}

type NamedLock struct {
	Store, Key string
	*lock.Lock
}

// Memory is about how much memory the answer takes.
func (l *LockPage) Memory() (n int) {
	for _, lk := range l.Found {
		n += LockMemory(lk.Lock)
		if l.Who {
			n += WhoBytes * (lk.Holding() + lk.Waiting())
		}
	}
	return n
}

// LockMemory is about how much memory an answer about a lock takes, with the time left of its leases.
func LockMemory(l *lock.Lock) int {
	const lease = 600
	return fsm.LockBytes(l) + lease*l.Holding()
}

// LeaseRefs returns the references of the leases of all locks on the page.
func (l *LockPage) LeaseRefs() (refs []fsm.LeaseRef) {
	for _, n := range l.Found {
		refs = LeaseRefs(refs, l.Sess, n.Store, n.Key, n.Lock)
	}
	return refs
}

// AppendTo appends the page.
func (l *LockPage) AppendTo(b []byte) *Pager {
	g := l.Begin(b)
	for _, n := range l.Found {
		if !g.Add(n.Store+"/"+n.Key, func(b []byte) []byte {
			return appendLockWith(b, l.Sess, n.Store, n.Key, n.Lock, TimeLeftOf(l.Left, l.Sess, n.Store, n.Key), l.Who)
		}) {
			break
		}
	}
	g.more = g.more || l.More
	return g
}

// WhoBytes is about the most that appendWho appends.
const WhoBytes = 600

// appendWho says who an owner is. It never tells the owner's name, with which one could write under its locks.
// address is the one for which its place in the lock counts.
func appendWho(b []byte, sess *fsm.Session, o lock.Owner, address string) []byte {
	user := o.Subject
	if p := sess.Peer(o.Peer); p != nil {
		user = p.User
		b = AppendText(AppendText(b, "peer", p.ID), "name", p.Name)
	}
	if _, err := netip.ParseAddr(address); err == nil { // with tokens, the place counts for the user
		b = AppendText(b, "address", address)
	}
	return AppendText(b, "user", user)
}
