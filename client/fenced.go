package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"conclave/client/wire"
)

// Fenced writes to a room as the holder of a lock. The servers apply its writes, to any key of any store, only while
// the lock is held. Otherwise the error is ErrStaleFence, even if this process does not know of the loss yet.
//
// Its methods do what those of Room do, and need no Under for the locked key. Read through the Room or the HTTP.
type Fenced struct {
	room roomAccess // to which it writes
	home roomAccess // that has the lock
	lock *Lock
	err  error // why the handle cannot be used; the other fields may then be nil
}

// Fenced returns a handle whose writes depend on a lock that this Room has taken. With any other lock, they fail
// with ErrBadRequest.
func (r *Room) Fenced(l *Lock) *Fenced {
	if l == nil {
		return &Fenced{err: errNoLock()}
	}
	return &Fenced{room: r, home: r, lock: l, err: r.checkLock(l.origin())}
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

// Transact is the function Transact under the lock.
func (f *Fenced) Transact(ctx context.Context, work func(tx *Tx) error) (rev uint64, err error) {
	if err := f.check(); err != nil {
		return 0, err
	}
	once := *f
	if r, ok := f.room.(*httpRoom); ok {
		once.room = r.fork()
	}
	return transact(ctx, once.room, once.Txn, true, work)
}

// Txn runs a transaction, which can have all other kinds of writes. Else can only read, because that branch also runs
// if the lock is lost.
func (f *Fenced) Txn(ctx context.Context, t Txn) (*TxnResult, error) {
	l := f.lock
	switch err := f.check(); {
	case err != nil:
		return nil, err
	case l.Err() != nil:
		return nil, lostError(l, l.Err())
	case slices.ContainsFunc(t.Else, func(op Op) bool { return op.Do != "get" }):
		return nil, wire.Errorf(wire.BadRequest, "txn: under a lock, Else can only read")
	}
	under := Txn{If: append(slices.Clone(t.If), l.Cond()), Else: t.Else, SumsOnly: t.SumsOnly}
	for _, op := range t.Then {
		under.Then = append(under.Then, f.withFence(op))
	}
	result, err := f.room.Txn(ctx, under)
	if l.overHTTP && f.endsHome(err, f.room.Name()) {
		return nil, lostError(l, errors.New("the room's session has ended"))
	}
	if err != nil || result.Applied {
		return result, err
	}
	if len(t.If) > 0 { // a lock that is still held was held then, so another condition has failed
		held, err := f.home.Validate(ctx, l.key, l.fence, InStore(l.store))
		if err != nil && (!l.overHTTP || !f.endsHome(err, f.home.Name())) {
			return nil, err
		}
		if held {
			return result, nil
		}
	}
	return nil, lostError(l, errors.New("the servers have refused its fence"))
}

// check returns why the handle cannot be used.
func (f *Fenced) check() error {
	if f.err == nil && f.lock == nil { // the zero value
		return errNoLock()
	}
	return f.err
}

// endsHome reports whether the error of a request to a room says that the session of the lock is over.
func (f *Fenced) endsHome(err error, room string) bool {
	e, ok := errors.AsType[*wire.Error](err)
	if !ok || e.Code != wire.NoSession && e.Code != wire.SessionEnded {
		return false
	}
	named, _ := e.Details["room"].(string)
	return cmp.Or(named, room) == f.home.Name()
}

func errNoLock() error {
	return wire.Errorf(wire.BadRequest, "Fenced(nil): there is no lock of this client; look at the error of Lock")
}

// withFence adds the fence to an operation that may write the locked key.
func (f *Fenced) withFence(op Op) Op {
	l := f.lock
	switch {
	case cmp.Or(op.Room, f.room.Name()) != f.home.Name():
	case storeName(op.Store) != l.store, slices.Contains([]string{"get", "acquire", "release"}, op.Do):
	case op.Do == "merge", op.Do == "replace", op.Prefix != nil:
		fences := map[string]uint64{l.key: l.fence}
		maps.Copy(fences, op.Fences)
		op.Fences = fences
	case op.Key == l.key && op.Fence == nil:
		op.Fence = new(l.fence)
	}
	return op
}

func (f *Fenced) write(ctx context.Context, op operation, opts []WriteOption) (*outcome, error) {
	c, err := newChange(op, opts)
	if err == nil {
		err = c.request.refuseInRoom()
	}
	if err != nil {
		return nil, err
	}
	result, err := f.Txn(ctx, Txn{Then: []Op{c.Op}})
	if err != nil {
		return nil, err
	}
	if len(result.Results) != 1 {
		return nil, fmt.Errorf("response to %s: %d results", op.Do, len(result.Results))
	}
	one := result.Results[0]
	o := &outcome{Value: one.Value, Existed: one.Existed != nil && *one.Existed, Rev: result.Rev}
	if one.Version != nil {
		o.Version = *one.Version
	}
	return o, nil
}
