package protocol

import (
	"conclave/fsm"
	"conclave/lock"
)

// The shapes for watchers that have asked for less than whole values and whole locks.

// AppendDeltaEvent appends a put with a delta in place of its value.
func AppendDeltaEvent(b []byte, e *fsm.Event, delta []byte) []byte {
	b = AppendText(append(b, `{"type":"put"`...), "store", e.Store)
	b = AppendRaw(AppendText(b, "key", e.Key), "delta", delta)
	return append(appendEntryMetadata(b, e.Entry), '}')
}

// AppendOwnLock appends a lock with only one peer among its holders and waiters.
func AppendOwnLock(b []byte, sess *fsm.Session, store, key string, l *lock.Lock, peer string) []byte {
	return appendLockOf(b, sess, store, key, l, nil, false, peer)
}

// HasPeer reports whether a peer holds a lock or waits for it.
func HasPeer(l *lock.Lock, peer string) bool {
	for h := range l.Holders() {
		if h.Owner.Peer == peer {
			return true
		}
	}
	for w := range l.Queue() {
		if w.Owner.Peer == peer {
			return true
		}
	}
	return false
}
