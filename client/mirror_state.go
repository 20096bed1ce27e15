package client

import (
	"maps"
	"slices"
)

// How updates change the state of a Mirror.

// apply applies an update: all events of one revision in one step.
func (m *Mirror) apply(u *Update) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.rev = u.Rev
	if u.Snapshot != nil {
		m.load(u.Snapshot)
	}
	for i := range u.Events {
		m.event(&u.Events[i])
	}
}

// load replaces the state.
func (m *Mirror) load(s *Snapshot) {
	m.session, m.stores = s.Session, map[string]*mirroredStore{}
	m.peers, m.locks = map[string]Peer{}, map[lockName]MirroredLock{}
	for store, entries := range s.Stores {
		m.stores[store] = &mirroredStore{entries: make(map[string]Entry, len(entries))}
		for _, e := range entries {
			m.stores[store].put(e)
		}
	}
	m.kept = map[string][]Event{}
	for i := range s.Messages {
		m.keep(&s.Messages[i])
	}
	m.noteCuts()
	for _, p := range s.Peers {
		m.peers[p.Peer] = p
	}
	for _, l := range s.Locks {
		m.locks[lockName{l.Store, l.Key}] = mirroredLock(&l)
	}
}

func (m *Mirror) event(e *Event) {
	store := storeName(e.Store)
	switch e.Type {
	case EventPut:
		if m.stores[store] == nil {
			m.stores[store] = &mirroredStore{entries: map[string]Entry{}}
		}
		m.stores[store].put(entryOf(e))
	case EventDelete:
		if s := m.stores[store]; s != nil {
			s.delete(e.Key)
		}
	case EventPeer:
		if e.Peer == nil {
			return
		}
		if m.peers[e.Peer.Peer] = *e.Peer; e.State == PeerLeft {
			delete(m.peers, e.Peer.Peer)
		}
	case EventMessage, EventMessageDeleted:
		if e.ID != "" && keeps(m.filters, e.Topic) {
			m.keep(e)
		}
	case EventLock:
		m.lock(lockName{store, e.Key}, e)
	case EventSession: // what an ended session had is gone, and a new one begins empty
		m.load(&Snapshot{})
		if e.State == SessionStarted {
			m.session = e.Session
		}
	}
}

func entryOf(e *Event) Entry {
	entry := Entry{
		Key: e.Key, Value: e.Value, Version: e.Version, Rev: e.Rev, CreatedRev: e.CreatedRev,
		At: e.At, ExpiresAt: e.ExpiresAt, BoundTo: e.BoundTo,
	}
	if e.By != nil {
		entry.By = *e.By
	}
	return entry
}

func mirroredLock(l *LockInfo) MirroredLock {
	m := MirroredLock{Store: l.Store, Key: l.Key, Holders: slices.Clone(l.Holders), Waiting: len(l.Queue)}
	for _, w := range l.Queue[:min(len(l.Queue), 10)] {
		m.Next = append(m.Next, w.Owner)
	}
	return m
}

func (m *Mirror) lock(name lockName, e *Event) {
	l := m.locks[name]
	l.Store, l.Key = name.store, name.key
	switch e.State {
	case LockAcquired, LockReleased, LockExpired, LockBroken: // each holder of a shared lock has a fence of its own
		l.Holders = slices.DeleteFunc(slices.Clone(l.Holders), func(h Holder) bool { return h.Fence == e.Fence })
	}
	switch e.State {
	case LockQueue:
		l.Next = e.Next
	case LockAcquired:
		l.Next = slices.DeleteFunc(slices.Clone(l.Next), func(owner string) bool { return owner == e.Owner })
		l.Holders = append(l.Holders, Holder{Owner: e.Owner, Fence: e.Fence, Since: e.At, Data: e.Data})
	}
	if e.Waiting != nil {
		l.Waiting = *e.Waiting
	}
	if m.locks[name] = l; len(l.Holders) == 0 && l.Waiting == 0 {
		delete(m.locks, name)
	}
}

// snapshot is the state as a watch would begin with it.
func (m *Mirror) snapshot() *Snapshot {
	s := &Snapshot{Session: m.Session(), Stores: map[string][]Entry{}, Peers: m.Peers()}
	m.mu.RLock()
	stores := slices.Sorted(maps.Keys(m.stores))
	for _, topic := range slices.Sorted(maps.Keys(m.kept)) {
		s.Messages = append(s.Messages, m.kept[topic]...)
	}
	m.mu.RUnlock()
	for _, store := range stores {
		s.Stores[store] = m.Entries("", InStore(store))
	}
	for _, l := range m.Locks() {
		s.Locks = append(s.Locks, LockInfo{Store: l.Store, Key: l.Key, Holders: l.Holders})
	}
	return s
}
