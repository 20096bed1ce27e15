package lock

import (
	"cmp"
	"iter"
)

// Lock is one lock. It is immutable: methods that change it return a new Lock, which shares most of its data with the
// old one. They take O(log n) for each holder or waiter that they add or remove, and readers need no mutex. A nil Lock
// means that nobody holds or wants the lock and that it has no delay. All methods that only read accept it.
type Lock struct {
	Shared  bool
	Permits int // how many may hold it; 1 when exclusive

	// NotBefore is the end of a delay, in ms of cluster time; 0: no delay. Until then nobody gets the lock. The delay
	// begins when a lease that asked for it expires. A delay of no length lets other rooms have their turn while many
	// waiters get the lock.
	NotBefore int64

	// Untold means that the queue has changed and watchers have not been told. They are told at ToldNext, in ms of
	// cluster time. Only package fsm uses these two.
	Untold   bool
	ToldNext int64

	holders *tree[number, *Holder]   // by fence, which is the order of the grants
	queue   *tree[turn, *Waiter]     // in the order of the queue
	ahead   *tree[number, uint64]    // the Place of each waiter that has one, by ID
	index   *tree[*indexKey, number] // fences and IDs by owner and by request
	draft   *draft                   // the change that made this lock
	active  int                      // holders and waiters that are not passive
	data    int                      // bytes of the data of all holders
}

// Record is a lock as it is stored.
type Record struct {
	Shared    bool     `cbor:"1,keyasint,omitempty"`
	Permits   int      `cbor:"2,keyasint"`
	Holders   []Holder `cbor:"3,keyasint,omitempty"` // in the order of their fences
	Queue     []Waiter `cbor:"4,keyasint,omitempty"` // in the order of the queue
	NotBefore int64    `cbor:"5,keyasint,omitempty"`
	Untold    bool     `cbor:"6,keyasint,omitempty"`
	ToldNext  int64    `cbor:"7,keyasint,omitempty"`
}

// Holder is an owner that holds the lock. It is immutable, like a Waiter.
type Holder struct {
	Owner Owner  `cbor:"1,keyasint"`
	Fence uint64 `cbor:"2,keyasint"`           // the revision of the grant, or a number after it: see Moment
	Since int64  `cbor:"3,keyasint"`           // wall time, Unix ms
	TTL   int64  `cbor:"4,keyasint,omitempty"` // ms; 0: until its peer leaves
	// cluster time, ms; renewals are not logged, so the lease may end later
	Expires  int64  `cbor:"5,keyasint,omitempty"`
	OnDetach bool   `cbor:"6,keyasint,omitempty"`
	Data     []byte `cbor:"7,keyasint,omitempty"`
	Delay    int64  `cbor:"8,keyasint,omitempty"` // ms in which nobody gets the lock after this lease has expired

	// Name is Acquire.Name of the request that got the lock. If the client of this request has gone before the
	// answer, the request may take the lock back. It is "" after another request of the owner was answered with this
	// hold.
	Name string `cbor:"9,keyasint,omitempty"`

	Address string `cbor:"10,keyasint,omitempty"` // for which the place counts; package fsm uses it

	Instance string `cbor:"11,keyasint,omitempty"` // see Waiter.Instance
	Passive  bool   `cbor:"12,keyasint,omitempty"` // see Waiter.Passive
}

// Waiter is a place in the queue.
type Waiter struct {
	ID       uint64 `cbor:"1,keyasint"` // the revision at which it queued
	Owner    Owner  `cbor:"2,keyasint"`
	Since    int64  `cbor:"3,keyasint"` // wall time, Unix ms
	Until    int64  `cbor:"4,keyasint"` // cluster time at which the wait ends, ms
	TTL      int64  `cbor:"5,keyasint,omitempty"`
	OnDetach bool   `cbor:"6,keyasint,omitempty"`
	Data     []byte `cbor:"7,keyasint,omitempty"`

	// These find the request again: Client and Request that of a peer; Node, Incarnation and Name that of a waiter
	// without a socket, which this node serves.
	Client      string `cbor:"8,keyasint,omitempty"`
	Request     uint64 `cbor:"9,keyasint,omitempty"`
	Node        string `cbor:"10,keyasint,omitempty"`
	Incarnation uint64 `cbor:"11,keyasint,omitempty"`
	Name        string `cbor:"12,keyasint,omitempty"` // Acquire.Name

	// User and Idem say, with Client and Request, where the answer to the request is remembered.
	User string `cbor:"13,keyasint,omitempty"`
	Idem string `cbor:"14,keyasint,omitempty"` // idempotency key

	// The mode it asks for. The lock takes the mode of its first holder.
	Shared  bool `cbor:"15,keyasint,omitempty"`
	Permits int  `cbor:"16,keyasint,omitempty"` // 0 and 1: one

	Delay   int64  `cbor:"17,keyasint,omitempty"` // Holder.Delay
	Address string `cbor:"18,keyasint,omitempty"` // Holder.Address

	// Token is what package fsm needs to decide, when its turn comes, whether a waiter without a peer may have the
	// lock.
	Token []byte `cbor:"19,keyasint,omitempty"`

	// Place is the ID of an earlier wait of the owner, whose place in line this one has taken; 0 if there is none.
	Place uint64 `cbor:"20,keyasint,omitempty"`

	// Instance tells apart the processes that use one owner name. They compete for the lock as different owners do.
	Instance string `cbor:"21,keyasint,omitempty"`

	Passive bool `cbor:"22,keyasint,omitempty"` // it does not make the lock Active
}

// QueuedAt returns the revision from which the waiter's place in line dates.
func (w *Waiter) QueuedAt() uint64 { return cmp.Or(w.Place, w.ID) }

// turn is the order of the queue.
type turn struct{ queuedAt, id uint64 }

func (w *Waiter) turn() turn { return turn{w.QueuedAt(), w.ID} }

func (t turn) compare(o turn) int {
	if t.queuedAt != o.queuedAt {
		return cmp.Compare(t.queuedAt, o.queuedAt)
	}
	return cmp.Compare(t.id, o.id)
}

// Moment is the revision and the time of a change, as the log says.
//
// No two holders have the same fence: otherwise one owner could end or renew the lease of another. If a change grants
// the lock several times, the first holder has Rev as its fence, and the others have the numbers after it. The caller
// must not use these numbers for anything else. Rev is greater than all numbers that were used before.
type Moment struct {
	Rev  uint64 // the revision of the change; the ID of a new waiter, and the fence of the first new holder
	Now  int64  // cluster time, ms
	Wall int64  // Unix ms, for display only
}

// number is a fence, or the ID of a waiter.
type number uint64

func (n number) compare(o number) int { return cmp.Compare(n, o) }

// Record returns the lock as it is stored. For the nil Lock it is the zero Record.
func (l *Lock) Record() Record {
	if l == nil {
		return Record{}
	}
	r := Record{Shared: l.Shared, Permits: l.Permits, NotBefore: l.NotBefore, Untold: l.Untold, ToldNext: l.ToldNext}
	for h := range l.Holders() {
		r.Holders = append(r.Holders, *h)
	}
	for w := range l.Queue() {
		r.Queue = append(r.Queue, *w)
	}
	return r
}

// Lock returns the lock that a record describes. It keeps the record's slices.
func (r *Record) Lock() *Lock {
	l := &Lock{
		Shared: r.Shared, Permits: r.Permits, NotBefore: r.NotBefore, Untold: r.Untold, ToldNext: r.ToldNext,
		draft: new(draft),
	}
	for i := range r.Holders {
		l.addHolder(&r.Holders[i])
	}
	for i := range r.Queue {
		l.addWaiter(&r.Queue[i])
	}
	return l
}

// Held reports whether anybody holds the lock.
func (l *Lock) Held() bool { return l.Holding() > 0 }

// Active reports whether the lock has a delay, or a holder or waiter that is not passive.
func (l *Lock) Active() bool { return l != nil && (l.active > 0 || l.NotBefore != 0) }

// Holding returns the number of holders.
func (l *Lock) Holding() int {
	if l == nil {
		return 0
	}
	return l.holders.len()
}

// DataBytes returns the size of the data of all holders.
func (l *Lock) DataBytes() int {
	if l == nil {
		return 0
	}
	return l.data
}

// Waiting returns the number of waiters.
func (l *Lock) Waiting() int {
	if l == nil {
		return 0
	}
	return l.queue.len()
}

// Holders yields the holders in the order of their fences.
func (l *Lock) Holders() iter.Seq[*Holder] {
	return func(yield func(*Holder) bool) {
		if l != nil {
			l.holders.each(nil, func(_ number, h *Holder) bool { return yield(h) })
		}
	}
}

// Queue yields the waiters in the order of the queue.
func (l *Lock) Queue() iter.Seq[*Waiter] {
	return func(yield func(*Waiter) bool) {
		if l != nil {
			l.queue.each(nil, func(_ turn, w *Waiter) bool { return yield(w) })
		}
	}
}

// Oldest returns the holder with the lowest fence, nil if there is none.
func (l *Lock) Oldest() *Holder {
	if l == nil {
		return nil
	}
	h, _ := l.holders.first()
	return h
}

// Newest returns the holder with the highest fence, nil if there is none.
func (l *Lock) Newest() *Holder {
	if l == nil {
		return nil
	}
	h, _ := l.holders.last()
	return h
}

// Delayed reports whether nobody can get the lock because of a delay.
func (l *Lock) Delayed(now int64) bool { return l != nil && l.NotBefore > now }

// Holder returns the holder with this owner, nil if the owner does not hold the lock. Of several instances,
// it returns the one whose name sorts first.
func (l *Lock) Holder(o Owner) *Holder {
	if !l.Held() {
		return nil
	}
	for m, fence := range l.index.from(&indexKey{owner: o, kind: keyHolder}) {
		if m.owner == o && m.kind == keyHolder {
			return l.HolderWith(uint64(fence))
		}
		break
	}
	return nil
}

// HolderFor returns the grant that an instance of an owner would acquire again, nil if there is none. A request without
// an instance matches any grant of its owner, and a grant without one matches any request.
func (l *Lock) HolderFor(o Owner, instance string) *Holder {
	first := l.Holder(o)
	if first == nil || instance == "" {
		return first
	}
	for fence := range l.find(indexKey{owner: o, kind: keyHolder, name: instance}) {
		return l.HolderWith(fence)
	}
	if first.Instance == "" {
		return first
	}
	return nil
}

// HolderWith returns the holder with this fence, nil if the fence is not current.
func (l *Lock) HolderWith(fence uint64) *Holder {
	if l == nil {
		return nil
	}
	h, _ := l.holders.get(number(fence))
	return h
}

// Guards reports whether this owner holds the lock with this fence. Everybody may know the fence, so the fence alone
// proves nothing.
func (l *Lock) Guards(o Owner, fence uint64) bool {
	h := l.HolderWith(fence)
	return h != nil && h.Owner == o
}

// Waiter returns the waiter with this ID, nil if its wait is over.
func (l *Lock) Waiter(id uint64) *Waiter {
	if l == nil {
		return nil
	}
	place, _ := l.ahead.get(number(id))
	w, _ := l.queue.get(turn{cmp.Or(place, id), id})
	return w
}

// Position returns the position in the queue of the waiter with this ID. 1 is the next; 0 means that it does not wait.
func (l *Lock) Position(id uint64) int {
	w := l.Waiter(id)
	if w == nil {
		return 0
	}
	return l.queue.before(w.turn()) + 1
}

// Tell returns the lock with other values of Untold and ToldNext.
func (l *Lock) Tell(untold bool, next int64) *Lock {
	told := *l
	told.Untold, told.ToldNext = untold, next
	return &told
}

// Waits reports whether an owner is in the queue.
func (l *Lock) Waits(o Owner) bool {
	if l == nil {
		return false
	}
	for m := range l.index.from(&indexKey{owner: o, kind: keyMode}) {
		return m.owner == o && m.kind == keyMode
	}
	return false
}
