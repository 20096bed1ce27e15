package client

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"slices"

	"conclave/client/wire"
)

// Over HTTP, each call of a Fenced is that of HTTP with one more option, which names the locks (X1 of
// writing-a-client.md).

// Fenced returns a handle whose changes depend on a lock that was taken over HTTP. They go to the lock's room, and
// Fenced.Room returns the handle for another one.
func (h *HTTP) Fenced(l *Lock) *Fenced {
	if l == nil || !l.overHTTP {
		return &Fenced{err: errNoLock()}
	}
	room, _ := l.origin()
	return &Fenced{lock: l, room: room, h: h}
}

// WithFencedLock is WithLock for work that changes rooms through a Fenced.
func (h *HTTP) WithFencedLock(
	ctx context.Context, room, key string, work func(ctx context.Context, held *Fenced) error, opts ...LockOption,
) error {
	return h.WithLock(ctx, room, key, func(ctx context.Context, l *Lock) error { return work(ctx, h.Fenced(l)) }, opts...)
}

// Room returns a handle for another room, whose changes depend on the same lock. Its options apply to all calls that do
// not choose their own. With OpenLasting or OpenSession, the calls that open, write or lock that room open it. Its
// ErrNoSession says nothing about the lock.
//
// This needs a lock of HTTP, and a server's or an operator's token for both rooms. In a joined Room, the handle's calls
// fail with ErrBadRequest.
func (f *Fenced) Room(name string, opts ...RequestOption) *Fenced {
	if f.check() != nil {
		return f
	}
	other := *f
	other.room, other.given = name, newRequestOptions(opts)
	other.err = other.given.err
	switch {
	case name == "":
		other.err = errNoRoomName()
	case f.joined != nil && name != f.room:
		other.err = errOnlyOverHTTP(name)
	case f.joined != nil:
		other.err = other.given.refuseInRoom()
	case other.given.open != 0 && !other.given.lasting && f.h.cfg.isLasting(name):
		other.err = errTemporary(name)
	case other.given.idempotencyKey != "" || other.given.owner != "":
		other.err = wire.Errorf(wire.BadRequest, "Fenced.Room takes no IdempotencyKey and no LockOwner")
	}
	return &other
}

// OpenRoom opens a session, or changes the live one.
func (f *Fenced) OpenRoom(ctx context.Context, opts ...OpenOption) (*RoomInfo, error) {
	info, _, err := f.EnsureRoom(ctx, opts...)
	return info, err
}

// EnsureRoom is OpenRoom, and also reports whether this call has opened the session.
func (f *Fenced) EnsureRoom(ctx context.Context, opts ...OpenOption) (_ *RoomInfo, opened bool, _ error) {
	if err := f.checkHTTP("OpenRoom"); err != nil {
		return nil, false, err
	}
	fenced := openFunc(func(o *opening) { o.request = f.options() })
	info, opened, err := f.h.EnsureRoom(ctx, f.room, slices.Concat([]OpenOption{fenced}, opts)...)
	return info, opened, f.noted(err)
}

// EndRoom ends the room's session, and with it the room's locks. A handler of ServeRooms that ends its own room then has
// 30 s before its context ends.
func (f *Fenced) EndRoom(ctx context.Context, opts ...RequestOption) error {
	if err := f.checkHTTP("EndRoom"); err != nil {
		return err
	}
	end := func() error { return f.h.EndRoom(ctx, f.room, f.before(opts)...) }
	if f.tenure != nil && f.room == f.tenure.room {
		return f.noted(f.tenure.endRoom(end))
	}
	return f.noted(end())
}

// SetPeer changes the name, ref or data of a peer.
func (f *Fenced) SetPeer(ctx context.Context, peer string, to Self, opts ...RequestOption) error {
	if err := f.checkHTTP("SetPeer"); err != nil {
		return err
	}
	return f.noted(f.h.SetPeer(ctx, f.room, peer, to, f.before(opts)...))
}

// SetRole changes the role of a peer.
func (f *Fenced) SetRole(ctx context.Context, peer, role string, opts ...RequestOption) error {
	if err := f.checkHTTP("SetRole"); err != nil {
		return err
	}
	return f.noted(f.h.SetRole(ctx, f.room, peer, role, f.before(opts)...))
}

// RemovePeer removes a peer, and bans its user.
func (f *Fenced) RemovePeer(ctx context.Context, peer string) error {
	if err := f.checkHTTP("RemovePeer"); err != nil {
		return err
	}
	return f.noted(f.h.removePeer(ctx, f.room, peer, true, f.options()))
}

// DisconnectPeer removes a peer without banning its user.
func (f *Fenced) DisconnectPeer(ctx context.Context, peer string) error {
	if err := f.checkHTTP("DisconnectPeer"); err != nil {
		return err
	}
	return f.noted(f.h.removePeer(ctx, f.room, peer, false, f.options()))
}

// Bar bans a user.
func (f *Fenced) Bar(ctx context.Context, user string) error {
	if err := f.checkHTTP("Bar"); err != nil {
		return err
	}
	return f.noted(f.h.changeBan(ctx, http.MethodPut, f.room, user, f.options()))
}

// Unbar lifts the ban of a user.
func (f *Fenced) Unbar(ctx context.Context, user string) error {
	if err := f.checkHTTP("Unbar"); err != nil {
		return err
	}
	return f.noted(f.h.changeBan(ctx, http.MethodDelete, f.room, user, f.options()))
}

// Break takes a lock away from its holders.
func (f *Fenced) Break(ctx context.Context, key string, in ...StoreOption) error {
	if err := f.checkHTTP("Break"); err != nil {
		return err
	}
	return f.noted(f.h.breakLock(ctx, f.room, key, nil, in, f.options()))
}

// BreakFence ends the grant with this fence.
func (f *Fenced) BreakFence(ctx context.Context, key string, fence uint64, in ...StoreOption) error {
	if err := f.checkHTTP("BreakFence"); err != nil {
		return err
	}
	return f.noted(f.h.breakLock(ctx, f.room, key, &fence, in, f.options()))
}

// TakeLock is HTTP.Lock. The request depends on the handle's lock, but the new lock outlasts that.
func (f *Fenced) TakeLock(ctx context.Context, key string, opts ...LockOption) (*Lock, error) {
	if err := f.checkHTTP("TakeLock"); err != nil {
		return nil, err
	}
	l, err := f.h.Lock(ctx, f.room, key, f.beforeLock(opts)...)
	return l, f.noted(err)
}

// TryLock is TakeLock without a wait.
func (f *Fenced) TryLock(ctx context.Context, key string, opts ...LockOption) (*Lock, error) {
	if err := f.checkHTTP("TryLock"); err != nil {
		return nil, err
	}
	l, err := f.h.TryLock(ctx, f.room, key, f.beforeLock(opts)...)
	return l, f.noted(err)
}

// Acquire is TakeLock without renewals.
func (f *Fenced) Acquire(ctx context.Context, key string, opts ...LockOption) (*Grant, error) {
	if err := f.checkHTTP("Acquire"); err != nil {
		return nil, err
	}
	grant, err := f.h.Acquire(ctx, f.room, key, f.beforeLock(opts)...)
	return grant, f.noted(err)
}

// WithLock takes a lock as TakeLock does, calls work and releases the lock. The context of work also ends if the
// handle's own lock is lost.
func (f *Fenced) WithLock(
	ctx context.Context, key string, work func(ctx context.Context, l *Lock) error, opts ...LockOption,
) error {
	if err := f.checkHTTP("WithLock"); err != nil {
		return err
	}
	return f.noted(f.h.WithLock(ctx, f.room, key, func(ctx context.Context, l *Lock) error {
		if err := f.checkHeld(); err != nil {
			return err
		}
		for _, outer := range f.locks() {
			var cancel context.CancelFunc
			ctx, cancel = outer.Context(ctx)
			defer cancel()
		}
		err := work(ctx, l)
		if lost := f.checkHeld(); lost != nil && err != nil && !errors.Is(err, ErrStaleFence) {
			return errors.Join(lost, err)
		}
		return err
	}, f.beforeLock(opts)...))
}

// WithFencedLock is WithLock for work whose changes depend on both locks. They have one owner, because a write can name
// only one, so the call takes no LockOwner.
func (f *Fenced) WithFencedLock(
	ctx context.Context, key string, work func(ctx context.Context, held *Fenced) error, opts ...LockOption,
) error {
	if err := f.checkHTTP("WithFencedLock"); err != nil {
		return err
	}
	o, err := newLockOptions(0, opts)
	switch {
	case err != nil:
		return err
	case o.request.owner != "":
		return wire.Errorf(wire.BadRequest, "Fenced.WithFencedLock takes no LockOwner: both locks have the same owner")
	case slices.ContainsFunc(f.fences(), func(held wire.Fence) bool {
		return held.Room == f.room && held.Store == storeName(o.store) && held.Key == key
	}):
		return errNotReentrant(key)
	}
	// Without an instance, concurrent calls for one key would share its grant.
	opts = slices.Concat([]LockOption{LockOwner(f.lock.owner), LockInstance(rand.Text())}, opts)
	return f.WithLock(ctx, key, func(ctx context.Context, l *Lock) error {
		inner := *f
		inner.lock, inner.outer = l, f
		return work(ctx, &inner)
	}, opts...)
}

// checkHTTP is checkHeld for what a joined Room cannot make depend on a lock.
func (f *Fenced) checkHTTP(what string) error {
	if f.err == nil && f.joined != nil {
		return wire.Errorf(wire.BadRequest, "%s cannot depend on the lock of a joined Room; take the lock over HTTP", what)
	}
	return f.checkHeld()
}

func (f *Fenced) fences() (fences []wire.Fence) {
	for _, l := range f.locks() {
		room, _ := l.origin()
		fences = append(fences, wire.Fence{Room: room, Store: l.store, Key: l.key, Fence: l.fence})
	}
	return fences
}

// options returns those of each request. The handle's lifetime applies only to the calls that can open a room.
func (f *Fenced) options() requestOptions {
	o := f.given
	o.fences, o.declared, o.lifetime = wire.FormatFences(f.fences()), o.lifetime, lifetime{}
	return o
}

// writeOptions adds the owner, which a write of a locked key must name.
func (f *Fenced) writeOptions() requestOptions {
	o := f.options()
	o.owner = f.lock.owner
	return o
}

// option sets all of the handle's options, so it must come before those of the call.
func (f *Fenced) option() requestFunc { return func(o *requestOptions) { *o = f.options() } }

func (f *Fenced) before(opts []RequestOption) []RequestOption {
	return slices.Concat([]RequestOption{f.option()}, opts)
}

func (f *Fenced) beforeLock(opts []LockOption) []LockOption {
	return slices.Concat([]LockOption{f.option()}, opts)
}
