package client

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"conclave/client/wire"
)

// Fenced changes a room as the holder of a lock. The servers apply its changes only while the lock is held. Otherwise
// the error is ErrStaleFence, even if this process does not know of the loss yet.
//
// Its methods do what those of HTTP do, and need no Under for the locked key. Read through the Room or the HTTP. With the
// lock of a joined Room, it offers the writes of keys and messages, and its other calls fail with ErrBadRequest.
type Fenced struct {
	lock  *Lock
	outer *Fenced // through which lock was taken, with the same owner; may be nil
	room  string  // which it changes
	err   error   // why the handle cannot be used; the other fields may then be empty

	joined *Room // nil over HTTP
	h      *HTTP
	given  requestOptions // the options of Fenced.Room
	tenure *tenure        // nil unless ServeRooms has taken the outermost lock
}

// Fenced returns a handle whose writes depend on a lock that this Room has taken. With any other lock, they fail
// with ErrBadRequest.
func (r *Room) Fenced(l *Lock) *Fenced {
	if l == nil {
		return &Fenced{err: errNoLock()}
	}
	return &Fenced{lock: l, room: r.name, joined: r, err: r.checkLock(l.origin())}
}

// WithFencedLock is WithLock for work that writes through a Fenced.
func (r *Room) WithFencedLock(
	ctx context.Context, key string, work func(ctx context.Context, held *Fenced) error, opts ...LockOption,
) error {
	return r.WithLock(ctx, key, func(ctx context.Context, l *Lock) error { return work(ctx, r.Fenced(l)) }, opts...)
}

// Lock returns the lock.
func (f *Fenced) Lock() *Lock { return f.lock }

// Put sets the value of a key.
func (f *Fenced) Put(ctx context.Context, key string, value any, opts ...WriteOption) (*Written, error) {
	return asWritten(f.write(ctx, putOp(key, value), opts))
}

// Delete deletes a key.
func (f *Fenced) Delete(ctx context.Context, key string, opts ...WriteOption) (*Deleted, error) {
	return asDeleted(f.write(ctx, operation{Op: DeleteOp(key)}, opts))
}

// Update adds value to the current one.
func (f *Fenced) Update(ctx context.Context, key string, value any, opts ...WriteOption) (*Computed, error) {
	return asComputed(f.write(ctx, updateOp(key, value), opts))
}

// Append adds items at the end of an array.
func (f *Fenced) Append(ctx context.Context, key string, items any, opts ...WriteOption) (*Computed, error) {
	return asComputed(f.write(ctx, itemsOp("append", key, items), opts))
}

// Remove removes items from an array.
func (f *Fenced) Remove(ctx context.Context, key string, items any, opts ...WriteOption) (*Computed, error) {
	return asComputed(f.write(ctx, itemsOp("remove", key, items), opts))
}

// Add adds to a number.
func (f *Fenced) Add(ctx context.Context, key string, by any, opts ...WriteOption) (*Computed, error) {
	return asComputed(f.write(ctx, addOp(key, by), opts))
}

// MergePatch applies a JSON merge patch (RFC 7396).
func (f *Fenced) MergePatch(ctx context.Context, key string, patch any, opts ...WriteOption) (*Computed, error) {
	return asComputed(f.write(ctx, mergePatchOp(key, patch), opts))
}

// JSONPatch applies a JSON patch (RFC 6902).
func (f *Fenced) JSONPatch(ctx context.Context, key string, ops any, opts ...WriteOption) (*Computed, error) {
	return asComputed(f.write(ctx, jsonPatchOp(key, ops), opts))
}

// Merge writes some keys of a store and deletes others.
func (f *Fenced) Merge(
	ctx context.Context, set map[string]any, remove []string, opts ...WriteOption,
) (rev uint64, err error) {
	return asRevision(f.write(ctx, mergeOp(set, remove), opts))
}

// Replace replaces the whole content of a store.
func (f *Fenced) Replace(ctx context.Context, data map[string]any, opts ...WriteOption) (rev uint64, err error) {
	return asRevision(f.write(ctx, replaceOp(data), opts))
}

// DeletePrefix deletes all keys that start with prefix.
func (f *Fenced) DeletePrefix(ctx context.Context, prefix string, opts ...WriteOption) (*Deleted, error) {
	return asDeleted(f.write(ctx, operation{Op: DeletePrefixOp(prefix)}, opts))
}

// Send sends a message. An Ephemeral one needs a lock of HTTP.
func (f *Fenced) Send(ctx context.Context, topic string, data any, opts ...SendOption) (rev uint64, err error) {
	if f.joined == nil {
		if err := f.checkHTTP("Send"); err != nil {
			return 0, err
		}
		rev, err := f.h.Send(ctx, f.room, topic, data, slices.Concat([]SendOption{f.option()}, opts)...)
		return rev, f.noted(err)
	}
	m, err := newMessage(topic, data, opts)
	if err != nil {
		return 0, err
	}
	if m.Ephemeral {
		return 0, f.checkHTTP("Ephemeral")
	}
	return asRevision(f.writeJoined(ctx, m))
}

// DeleteMessage deletes a kept message.
func (f *Fenced) DeleteMessage(ctx context.Context, topic, id string, opts ...RequestOption) (*Deleted, error) {
	options := make([]WriteOption, len(opts))
	for i, o := range opts {
		options[i] = o
	}
	return asDeleted(f.write(ctx, operation{Op: DeleteMessageOp(topic, id)}, options))
}

// Transact is the function Transact under the lock.
func (f *Fenced) Transact(ctx context.Context, work func(tx *Tx) error) (rev uint64, err error) {
	if err := f.check(); err != nil {
		return 0, err
	}
	if f.joined != nil {
		return transact(ctx, f.joined, f.Txn, true, work)
	}
	r := &httpRoom{h: f.h, name: f.room, request: f.h.opening(f.room, f.writeOptions())}
	return transact(ctx, r, f.under(r.Txn), true, work)
}

// Txn runs a transaction. In a joined Room, Else can only read, because there that branch also runs if the lock is lost.
func (f *Fenced) Txn(ctx context.Context, t Txn) (*TxnResult, error) {
	if f.joined != nil {
		return f.under(f.txnJoined)(ctx, t)
	}
	return f.under(func(ctx context.Context, t Txn) (*TxnResult, error) {
		return f.h.txn(ctx, f.room, t, f.writeOptions())
	})(ctx, t)
}

// under returns a txnFunc whose operations can write the locked keys.
func (f *Fenced) under(txn txnFunc) txnFunc {
	return func(ctx context.Context, t Txn) (*TxnResult, error) {
		if err := f.checkHeld(); err != nil {
			return nil, err
		}
		t.Then, t.Else = slices.Clone(t.Then), slices.Clone(t.Else)
		for _, ops := range [][]Op{t.Then, t.Else} {
			for i := range ops {
				f.addFences(&ops[i])
			}
		}
		result, err := txn(ctx, t)
		return result, f.noted(err)
	}
}

func (f *Fenced) write(ctx context.Context, op operation, opts []WriteOption) (*outcome, error) {
	if err := f.checkHeld(); err != nil {
		return nil, err
	}
	if f.joined != nil {
		c, err := newChange(op, opts)
		if err != nil {
			return nil, err
		}
		return f.writeJoined(ctx, c)
	}
	addFences := writeFunc(func(c *change) error { f.addFences(&c.Op); return nil })
	all := slices.Concat([]WriteOption{f.option(), LockOwner(f.lock.owner)}, opts, []WriteOption{addFences})
	result, err := f.h.write(ctx, f.room, op, all)
	return result, f.noted(err)
}

// noted returns the error of a change, once a handler of ServeRooms has learned what it says about its lock.
func (f *Fenced) noted(err error) error {
	if f.tenure != nil && errors.Is(err, ErrStaleFence) {
		f.tenure.noteStaleFence(err)
	}
	return err
}

// locks returns those on which the handle's changes depend.
func (f *Fenced) locks() (all []*Lock) {
	for ; f != nil; f = f.outer {
		all = append(all, f.lock)
	}
	return all
}

// check returns why the handle cannot be used.
func (f *Fenced) check() error {
	if f.err == nil && f.lock == nil { // the zero value
		return errNoLock()
	}
	return f.err
}

// checkHeld is check, and also reports a loss that this process knows of.
func (f *Fenced) checkHeld() error {
	if err := f.check(); err != nil {
		return err
	}
	for _, l := range f.locks() {
		if err := l.Err(); err != nil {
			return f.noted(lostError(l, err))
		}
	}
	return nil
}

func errNoLock() error {
	return wire.Errorf(wire.BadRequest, "Fenced(nil): there is no lock of this client; look at the error of Lock")
}

// addFences adds their fences to an operation that may write locked keys.
func (f *Fenced) addFences(op *Op) {
	for _, l := range f.locks() {
		room, _ := l.origin()
		switch {
		case cmp.Or(op.Room, f.room) != room:
		case storeName(op.Store) != l.store, slices.Contains([]string{"get", "acquire", "release"}, op.Do):
		case op.Do == "merge", op.Do == "replace", op.Prefix != nil:
			fences := map[string]uint64{l.key: l.fence}
			maps.Copy(fences, op.Fences)
			op.Fences = fences
		case op.Key == l.key && op.Fence == nil:
			op.Fence = new(l.fence)
		}
	}
}
