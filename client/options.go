package client

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"conclave/client/wire"
)

// Room and HTTP take the same options. Each call says which type of option it takes, and the
// comment of each type lists the functions that return one. The servers refuse an option that has
// no meaning for a call (Unique with Put, say) with ErrBadRequest.

// ReadOption modifies the read of a key: InStore, Stale, MinRev, InSession.
type ReadOption interface {
	ListOption
	key()
}

// ListOption modifies the reading of a list: Prefix, After, Limit, and for entries all that modify
// the read of a key.
type ListOption interface{ list(*query) }

// WriteOption modifies a write: InStore; the conditions IfRev, IfVersion, IfAbsent, IfExists and
// IfValue; Under, Fence and Fences for locked keys; TTL, Bound and BoundTo for the end of the
// entry; Unique, Path, Initial, Min, Max and MaxLength; and every RequestOption.
type WriteOption interface{ write(*change) error }

// LockOption modifies the taking of a lock: InStore, TTL, Wait, LockData, Shared, Permits,
// LockDelay, LockInstance, Passive, ReleaseOnDetach, OnLockStatus, and every RequestOption.
type LockOption interface{ lock(*lockOptions) error }

// StoreOption names a store: InStore.
type StoreOption interface {
	ReadOption
	WriteOption
	LockOption
	name() string
}

// query is a read of one key or of a list: what its options make of it is the body of the verbs
// that read.
type query struct {
	Do          string `json:"do"`
	Store       string `json:"store,omitempty"`
	Key         string `json:"key,omitempty"`
	Prefix      string `json:"prefix,omitempty"`
	After       string `json:"after,omitempty"`
	Topic       string `json:"topic,omitempty"`
	Before      string `json:"before,omitempty"`
	Limit       int    `json:"limit,omitempty"`
	Consistency string `json:"consistency,omitempty"`
	MinRev      uint64 `json:"min_rev,omitempty"`

	all     bool         // over HTTP: the whole list instead of a page
	inTx    wire.TxnRoom // the options of Tx.Room, for a read of a transaction
	request requestOptions
	err     error // of an option
}

func newQuery(do string, opts []ListOption) *query {
	q := &query{Do: do}
	for _, o := range opts {
		o.list(q)
	}
	return q
}

func newRead(do, key string, opts []ReadOption) *query {
	q := &query{Do: do, Key: key}
	for _, o := range opts {
		o.list(q)
	}
	return q
}

// change is a write, a message or a transaction: an operation, and what its options add to it.
type change struct {
	wire.Op
	request requestOptions
	under   *Lock // of the option Under
}

type (
	storeOption string
	listFunc    func(*query)
	readFunc    func(*query)
	writeFunc   func(*change) error
	lockFunc    func(*lockOptions) error
	ttlOption   time.Duration
)

func (f listFunc) list(q *query)                { f(q) }
func (f readFunc) list(q *query)                { f(q) }
func (f readFunc) key()                         {}
func (f writeFunc) write(c *change) error       { return f(c) }
func (f lockFunc) lock(o *lockOptions) error    { return f(o) }
func (s storeOption) list(q *query)             { q.Store, q.err = string(s), cmp.Or(q.err, s.check()) }
func (s storeOption) key()                      {}
func (s storeOption) write(c *change) error     { c.Store = string(s); return s.check() }
func (s storeOption) lock(o *lockOptions) error { o.store = string(s); return s.check() }
func (s storeOption) name() string              { return string(s) }

// check refuses an empty name, which usually comes from a variable that was not set.
func (s storeOption) check() error {
	if s == "" {
		return wire.Errorf(wire.BadRequest, `InStore(""): name a store, or leave out the option for the store "default"`)
	}
	return nil
}

func (t ttlOption) write(c *change) error {
	ms := time.Duration(t).Milliseconds()
	c.TTLMs = &ms
	return tooShort("TTL", time.Duration(t))
}

func (t ttlOption) lock(o *lockOptions) error {
	o.ttl = time.Duration(t)
	return tooShort("TTL", o.ttl)
}

// tooShort refuses a duration that the protocol, which counts in milliseconds, would take for 0. It is usually a number
// without a unit: TTL(15) is 15 ns.
func tooShort(option string, d time.Duration) error {
	if d != 0 && d.Milliseconds() == 0 {
		return wire.Errorf(wire.BadRequest, "%s(%d): %v is less than 1 ms; write the unit, as in %[2]d*time.Second",
			option, int64(d), d)
	}
	return nil
}

// storeOf is the store that the options name, "default" without one. With an error, the name is that of no store.
func storeOf(in []StoreOption) (string, error) {
	store := storeName("")
	for _, o := range in {
		store = o.name()
	}
	return store, storeOption(store).check()
}

// storeName is the store that an empty name means.
func storeName(store string) string {
	if store == "" {
		return "default"
	}
	return store
}

// InStore names the store. Without it, a call is about the store "default". A name has 1 to 64
// letters, digits and any of . _ ~ - and an empty one is refused with ErrBadRequest.
func InStore(store string) StoreOption { return storeOption(store) }

// Stale reads the copy of the node that answers, without asking the leader whether it is current.
// That is faster and works without a majority. The copy may be behind; for a Room it is never
// behind what the Room has seen.
func Stale() ReadOption { return readFunc(func(q *query) { q.Consistency = "stale" }) }

// MinRev waits until the node that answers has applied the revision.
func MinRev(rev uint64) ReadOption { return readFunc(func(q *query) { q.MinRev = rev }) }

// Prefix selects the names that start with prefix. The name of a lock is <store>/<key>, so
// Prefix("default/hand/") selects the locks hand/… of the store "default".
func Prefix(prefix string) ListOption { return listFunc(func(q *query) { q.Prefix = prefix }) }

// After selects the names that are greater than name. To read the next page of a list, pass the
// Next of the page before.
func After(name string) ListOption { return listFunc(func(q *query) { q.After = name }) }

// Limit is how many items a page has at most, from 1 to 1,000. Without it the server decides.
func Limit(n int) ListOption { return listFunc(func(q *query) { q.Limit = n }) }

// IfRev writes only if the last change of the key was at this revision; 0 means that the key is
// absent. Otherwise the error is ErrConflict, as for all conditions.
func IfRev(rev uint64) WriteOption {
	return condition(func(c *wire.If) error { c.Rev = &rev; return nil })
}

// IfVersion writes only if the key has this version; 0 means that the key is absent. Versions start
// again at 1 after a delete, so prefer IfRev for keys that are deleted.
func IfVersion(version uint64) WriteOption {
	return condition(func(c *wire.If) error { c.Version = &version; return nil })
}

// IfAbsent writes only if the key does not exist.
func IfAbsent() WriteOption {
	return condition(func(c *wire.If) error { c.Absent = true; return nil })
}

// IfExists writes only if the key exists.
func IfExists() WriteOption {
	return condition(func(c *wire.If) error { c.Exists = true; return nil })
}

// IfValue writes only if the value of the key equals v as JSON. Numbers are compared as exact
// decimals, and the order of an object's members does not matter.
func IfValue(v any) WriteOption {
	return condition(func(c *wire.If) (err error) {
		if c.Value, err = marshal(v); err != nil {
			err = fmt.Errorf("encode expected value: %w", err)
		}
		return err
	})
}

// condition adds to the conditions of a write; all of them must hold.
func condition(set func(*wire.If) error) WriteOption {
	return writeFunc(func(c *change) error {
		if c.If == nil {
			c.If = &wire.If{}
		}
		return set(c.If)
	})
}

// Under writes a locked key under its lock. A write of several keys (Merge, Replace, DeletePrefix)
// takes it once for each locked key. If the lock is known to be lost, the write is not sent, and
// the error is ErrStaleFence.
func Under(l *Lock) WriteOption {
	return writeFunc(func(c *change) error {
		if l == nil {
			return wire.Errorf(wire.BadRequest, "Under(nil): there is no lock; look at the error of Lock")
		}
		if err := l.Err(); err != nil {
			return lostError(l, err)
		}
		c.under = l
		if l.overHTTP {
			c.request.owner = l.owner
		}
		fence := l.fence
		if c.Key == "" { // a write of several keys has a fence for each
			return Fences(map[string]uint64{l.key: fence}).write(c)
		}
		if c.Key != l.key {
			return wire.Errorf(wire.BadRequest,
				"Under: the lock is of %q, not of %q; Lock.Cond is the condition that it is held", l.key, c.Key)
		}
		c.Fence = &fence
		return nil
	})
}

// Fence writes a locked key with the fence of its lock. Only the owner of the lock can do this;
// over HTTP, LockOwner names it. Prefer Under where the program has the Lock.
func Fence(fence uint64) WriteOption {
	return writeFunc(func(c *change) error { c.Fence = &fence; return nil })
}

// Fences is Fence for a write of several keys: it has the fence of each locked key. If the write
// changes a locked key without its fence, nothing is written.
func Fences(fences map[string]uint64) WriteOption {
	return writeFunc(func(c *change) error {
		if c.Fences == nil {
			c.Fences = map[string]uint64{}
		}
		maps.Copy(c.Fences, fences)
		return nil
	})
}

// Unique makes Append add only items that the array does not have yet.
func Unique() WriteOption {
	return writeFunc(func(c *change) error { c.Unique = true; return nil })
}

// TTL deletes an entry after d (1 ms or more), unless it is written again. For a lock it is the
// length of the lease, from 1 s to 24 h; in a Room, a shorter grace takes its place. The resolution is 1 ms.
func TTL(d time.Duration) interface {
	WriteOption
	LockOption
} {
	return ttlOption(d)
}

// Bound deletes the entry when the peer of this Room leaves. HTTP has no peer: use BoundTo there.
func Bound() WriteOption {
	return writeFunc(func(c *change) error { c.Bind = json.RawMessage("true"); return nil })
}

// BoundTo deletes the entry when that peer leaves. The error is ErrNotFound if the peer is not in
// the room.
func BoundTo(peer string) WriteOption {
	return writeFunc(func(c *change) (err error) { c.Bind, err = marshalRequest(peer); return err })
}

// newChange makes an operation with its options.
func newChange(op operation, opts []WriteOption) (*change, error) {
	if op.err != nil {
		return nil, op.err
	}
	c := &change{Op: op.Op}
	for _, o := range opts {
		if err := o.write(c); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// encode encodes what a caller gives for name.
func encode(what, name string, v any) (json.RawMessage, error) {
	data, err := marshal(v)
	if err != nil {
		return nil, fmt.Errorf("encode %s %q: %w", what, name, err)
	}
	return data, nil
}
