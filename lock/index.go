package lock

import (
	"cmp"
	"iter"
	"slices"
	"strings"
)

// indexKey finds a holder or a waiter in a lock's index. Keys are sorted by their fields in
// order, so keys that begin with the same fields are neighbours.
type indexKey struct {
	owner  Owner
	kind   keyKind
	name   string
	number uint64
	scope  string
	id     number // of the holder or waiter
}

type keyKind uint8

const (
	keyHolder  keyKind = iota // a holder: name is its instance
	keyMode                   // a waiter: name is its instance, number its mode
	keyRequest                // a waiter: name is the client, number the request, scope the user
	keyIdem                   // a waiter: name is the idempotency key, scope the user
	keyName                   // a waiter: name is Waiter.Name, number the incarnation, scope the node
)

func (m *indexKey) compare(o *indexKey) int {
	if c := strings.Compare(m.owner.Peer, o.owner.Peer); c != 0 {
		return c
	}
	return cmp.Or(
		strings.Compare(m.owner.Subject, o.owner.Subject), strings.Compare(m.owner.Name, o.owner.Name),
		cmp.Compare(m.kind, o.kind), strings.Compare(m.name, o.name), cmp.Compare(m.number, o.number),
		strings.Compare(m.scope, o.scope), cmp.Compare(m.id, o.id),
	)
}

// mode returns a number for the mode that a waiter asks for.
func (w *Waiter) mode() uint64 {
	if w.Shared {
		return 1
	}
	return uint64(max(w.Permits, 1)) << 1
}

// indexKeys yields the keys of a waiter.
func (w *Waiter) indexKeys(yield func(*indexKey) bool) {
	id := number(w.ID)
	_ = yield(&indexKey{owner: w.Owner, kind: keyMode, name: w.Instance, number: w.mode(), id: id}) &&
		(w.Client == "" || yield(&indexKey{w.Owner, keyRequest, w.Client, w.Request, w.User, id})) &&
		(w.Idem == "" || yield(&indexKey{w.Owner, keyIdem, w.Idem, 0, w.User, id})) &&
		(w.Name == "" || yield(&indexKey{w.Owner, keyName, w.Name, w.Incarnation, w.Node, id}))
}

func (h *Holder) indexKey() *indexKey {
	return &indexKey{owner: h.Owner, kind: keyHolder, name: h.Instance, id: number(h.Fence)}
}

// change returns a copy of the lock. It may be changed until it is returned to a caller.
func (l *Lock) change() *Lock {
	next := *l
	next.draft = new(draft)
	return &next
}

// addHolder, dropHolder, addWaiter and dropWaiter change a lock that change returned.
func (l *Lock) addHolder(h *Holder) {
	l.data += len(h.Data)
	l.countActive(h.Passive, 1)
	l.holders = l.holders.with(number(h.Fence), h, l.draft)
	l.index = l.index.with(h.indexKey(), number(h.Fence), l.draft)
}

func (l *Lock) dropHolder(h *Holder) {
	l.data -= len(h.Data)
	l.countActive(h.Passive, -1)
	l.holders = l.holders.without(number(h.Fence), l.draft)
	l.index = l.index.without(h.indexKey(), l.draft)
}

func (l *Lock) addWaiter(w *Waiter) {
	l.countActive(w.Passive, 1)
	l.queue = l.queue.with(w.turn(), w, l.draft)
	if w.Place != 0 {
		l.ahead = l.ahead.with(number(w.ID), w.Place, l.draft)
	}
	for m := range w.indexKeys {
		l.index = l.index.with(m, m.id, l.draft)
	}
}

func (l *Lock) dropWaiter(w *Waiter) {
	l.countActive(w.Passive, -1)
	l.queue = l.queue.without(w.turn(), l.draft)
	if w.Place != 0 {
		l.ahead = l.ahead.without(number(w.ID), l.draft)
	}
	for m := range w.indexKeys {
		l.index = l.index.without(m, l.draft)
	}
}

func (l *Lock) countActive(passive bool, n int) {
	if !passive {
		l.active += n
	}
}

// find yields the ids under all keys that are equal to m except for their id, in ascending order.
func (l *Lock) find(m indexKey) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for found, id := range l.index.from(&m) {
			like := *found
			like.id = m.id
			if like != m || !yield(uint64(id)) {
				return
			}
		}
	}
}

// Places returns an owner's places in the queue, in order.
func (l *Lock) Places(o Owner) []*Waiter {
	return l.places(indexKey{owner: o, kind: keyMode}, func(*indexKey) bool { return true })
}

// FirstPlace returns the earliest place in the queue that w's owner has for w's instance and mode, or nil.
func (l *Lock) FirstPlace(w *Waiter) *Waiter {
	if l == nil {
		return nil
	}
	// A later wait never has an earlier place than the one with the lowest ID, whose place it would have taken.
	for id := range l.find(indexKey{owner: w.Owner, kind: keyMode, name: w.Instance, number: w.mode()}) {
		return l.Waiter(id)
	}
	return nil
}

// PlacesOf returns the places in the queue that one request of an owner took.
func (l *Lock) PlacesOf(o Owner, client string, request uint64) []*Waiter {
	return l.places(indexKey{owner: o, kind: keyRequest, name: client, number: request}, func(m *indexKey) bool {
		return m.name == client && m.number == request
	})
}

// PlacesNamed returns the places in the queue of an owner that have this Waiter.Name.
func (l *Lock) PlacesNamed(o Owner, name string) []*Waiter {
	return l.places(indexKey{owner: o, kind: keyName, name: name}, func(m *indexKey) bool { return m.name == name })
}

// places returns waiters in the order of the queue. It reads the index from one key on, as long as owner and kind are
// the same and match returns true.
func (l *Lock) places(from indexKey, match func(*indexKey) bool) (list []*Waiter) {
	if l == nil {
		return nil
	}
	for m, id := range l.index.from(&from) {
		if m.owner != from.owner || m.kind != from.kind || !match(m) {
			break
		}
		list = append(list, l.Waiter(uint64(id)))
	}
	slices.SortFunc(list, func(a, b *Waiter) int { return a.turn().compare(b.turn()) })
	return list
}
