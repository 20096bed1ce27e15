package fsm

import (
	"crypto/sha256"
	"encoding/base64"
	"strconv"
	"strings"

	"conclave/lock"
)

// DefaultStore is the store that exists in every session, also if it is empty.
const DefaultStore = "default"

// contents are the contents of a session. Readers have them from a View; only the goroutine that applies changes them.
type contents struct {
	gen uint64 // the generation in which this copy may be changed

	stores     tree[*store]
	peers      tree[*Peer]
	locks      tree[*lock.Lock] // by place
	remembered remembered

	users      tree[userRecord] // those that were barred, given a role, or named by the call server
	attendance attendance
	kept       kept
	untold     untold
	lastSends  lastSends
	// churn only grows, and only while the cluster has a webhook. Between two states of the session it grows by at least
	// the memory that the later one does not share with the earlier one. See outbox_series.go.
	churn uint64

	// These are computed from the fields above, and are not in snapshots. They find what ends with a peer or with time
	// without a search. Parts of a key are joined by NUL.
	timed     tree[struct{}] // places of entries with a TTL
	bound     tree[struct{}] // peers, and places of the entries bound to them
	peerLocks tree[struct{}] // peers, and places of the locks that they hold or wait for

	boundTo    tree[int] // how many entries are bound to a peer
	peerPlaces tree[int] // how many locks a peer holds, and how often it waits for one
	userPeers  tree[int] // how many peers a user has

	policy   *policyRecord // see State.policyFor
	policyAt uint64        // the State.policiesRev for which policy is right

	keys, bytes int // of all stores; names of keys count as bytes
	peerBytes   int // of all peers; see Peer.bytes
	lockPlaces  int // holders and waiters of all locks
	activeLocks int // that are not passive: see passive_locks.go
	lockBytes   int // of all locks; see LockBytes

	held    Totals       // what the session counts in the totals of the cluster
	callers tree[Totals] // the part of held that counts for each address

	joined     bool   // a peer has joined; from then on the linger ends the session, not the idle timeout
	emptySince uint64 // revision since which it has no peer; 0: it has one, or none has joined yet
	emptyUntil int64  // cluster time at which the linger is over
	usedRev    uint64 // rev of the last use, while nobody has joined
	idleUntil  int64  // cluster time at which the idle timeout is over

	leasesUntil int64 // cluster time; not 0 if the linger is over, and the session waits for its locks: see linger.go

	tidyAt int64 // cluster time of the next ControlTidy; 0: there is nothing to drop

	// Only lasting sessions have these. In them, joined is false again when the last peer has left.
	usedAt       int64  // wall time of usedRev, Unix ms, for display
	userEndedRev uint64 // at which a bar or a given role last ended by itself
}

// place joins a store and a key to a name, for trees over all stores of a session. Neither contains NUL.
func place(store, key string) string { return store + "\x00" + key }

func splitPlace(p string) (store, key string) {
	for i := 0; i < len(p); i++ {
		if p[i] == 0 {
			return p[:i], p[i+1:]
		}
	}
	return p, ""
}

// sessionID returns the id of a session that begins at a revision. A cluster uses each revision once, so its ids are
// unique. The id also has 6 characters of the cluster's id, so that a client of an earlier cluster cannot resume in
// this one. A random part would have to travel with every command, and the whole id of the cluster with every event.
func (s *State) sessionID(rev uint64) string {
	id := "s" + strconv.FormatUint(rev, 36)
	if s.cluster == "" || !s.has(sessionIDNamesCluster) {
		return id
	}
	return id + "-" + s.cluster[1:min(7, len(s.cluster))]
}

func peerID(rev uint64) string { return "p" + strconv.FormatUint(rev, 36) }

// Counts returns how much the session holds.
func (s *Session) Counts() Counts {
	return Counts{
		Peers: s.peers.len(), Stores: s.countStores(), Keys: s.keys, Bytes: s.bytes, Locks: s.locks.len(),
	}
}

// These are about how many bytes something takes besides its variable parts: an entry besides key and value, a peer
// besides Peer.bytes, and a lock without holders and waiters.
const (
	entryHead = 200
	peerHead  = 250
	lockHead  = 300
)

// SnapshotBytes returns about how many bytes a snapshot of the session has for watchers.
func (s *Session) SnapshotBytes() int {
	return s.bytes + entryHead*s.keys + s.peerBytes + peerHead*s.peers.len() + s.lockBytes
}

// LockBytes returns about how many bytes a lock has on the wire, with its holders, their data and its queue.
func LockBytes(l *lock.Lock) int {
	const holder, waiter = 160, 80 // besides data
	if l == nil {
		return 0
	}
	return lockHead + holder*l.Holding() + l.DataBytes() + waiter*l.Waiting()
}

// Stores returns the stores that have entries, and the default store, sorted by name.
func (s *Session) Stores() []StoreInfo {
	list := make([]StoreInfo, 0, s.stores.len()+1)
	_, listed := s.stores.get(DefaultStore)
	s.stores.scan("", "", func(name string, st *store) bool {
		if !listed && name > DefaultStore {
			list, listed = append(list, StoreInfo{Store: DefaultStore}), true
		}
		list = append(list, StoreInfo{Store: name, Keys: st.entries.len(), Bytes: st.bytes})
		return true
	})
	if !listed {
		list = append(list, StoreInfo{Store: DefaultStore})
	}
	return list
}

// Entry returns the entry of a key, nil if the key does not exist.
func (s *Session) Entry(store, key string) *Entry { return s.packed(store, key).entry() }

func (s *Session) packed(store, key string) (p packedEntry) {
	if st, ok := s.stores.get(store); ok {
		p, _ = st.entries.get(key)
	}
	return p
}

// Entries calls f for the entries of a store, sorted by key, until f returns false. It passes only keys that start with
// prefix and are greater than after.
func (s *Session) Entries(store, prefix, after string, f func(*Entry) bool) {
	s.scan(store, prefix, after, func(_ string, p packedEntry) bool { return f(p.entry()) })
}

// PeekEntries is like Entries, but allocates nothing for each entry. f must not keep the entry or its strings.
func (s *Session) PeekEntries(store, prefix, after string, f func(*Entry) bool) {
	var e Entry
	s.scan(store, prefix, after, func(_ string, p packedEntry) bool {
		e, _ = p.peek()
		return f(&e)
	})
}

// scan is like Entries, but unpacks nothing.
func (s *Session) scan(store, prefix, after string, f func(key string, p packedEntry) bool) {
	if st, ok := s.stores.get(store); ok {
		st.entries.scan(prefix, after, f)
	}
}

// Peer returns a peer, attached or in its grace; nil if it is not in the session.
func (s *Session) Peer(id string) *Peer {
	p, _ := s.peers.get(id)
	return p
}

// Peers calls f for each peer, sorted by id, until f returns false.
func (s *Session) Peers(f func(*Peer) bool) { s.PeersAfter("", f) }

// PeersAfter is like Peers, but only for ids that are greater than after.
func (s *Session) PeersAfter(after string, f func(*Peer) bool) {
	s.peers.scan("", after, func(_ string, p *Peer) bool { return f(p) })
}

// Lock returns the lock on a key, nil if nobody holds or wants it.
func (s *Session) Lock(store, key string) *lock.Lock {
	l, _ := s.locks.get(place(store, key))
	return l
}

// ShowOwner returns an owner of locks as everybody may see it: the id of a peer, or "h:" and 12 characters. These
// differ from owner to owner and from session to session. They do not reveal the name, because whoever knows the name
// may write under the owner's locks.
func (s *Session) ShowOwner(o lock.Owner) string {
	if o.Name == "" {
		return o.Peer
	}
	h := sha256.New()
	for _, part := range []string{string(s.salt), s.ID, o.Subject, o.Name} {
		h.Write(strconv.AppendInt(nil, int64(len(part)), 10))
		h.Write([]byte(":" + part))
	}
	return "h:" + base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:9])
}

// Locks calls f for each lock, sorted by store and key, until f returns false.
func (s *Session) Locks(f func(store, key string, l *lock.Lock) bool) { s.LocksAfter("", "", f) }

// LocksAfter is like Locks, but only for names that start with prefix and are greater than after. The name of a lock is
// <store>/<key>; a store has no slash in its name.
func (s *Session) LocksAfter(prefix, after string, f func(store, key string, l *lock.Lock) bool) {
	s.locks.scan(namedPlace(prefix), namedPlace(after), func(p string, l *lock.Lock) bool {
		store, key := splitPlace(p)
		return f(store, key, l)
	})
}

// namedPlace returns the place for the name of a lock, or for the beginning of a name.
func namedPlace(name string) string {
	if store, key, ok := strings.Cut(name, "/"); ok {
		return place(store, key)
	}
	return name
}
