package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"strconv"
	"time"

	"conclave/client/wire"
)

// DefaultTTL is the lease of a lock that is taken over HTTP without TTL.
const DefaultTTL = 15 * time.Second

// Grant is a lock that Acquire took.
type Grant struct {
	Fence       uint64 `json:"fence"`
	Owner       string `json:"owner"`         // a secret: whoever knows it can write under the lock
	Holder      string `json:"holder"`        // the owner as LockInfo and events show it
	TTLMs       int64  `json:"ttl_ms"`        // the length of the lease
	ExpiresInMs int64  `json:"expires_in_ms"` // what was left of it when the server answered
}

// Lock waits for a lock, takes it and renews it until Unlock, as Room.Lock does. The lock is a
// lease (TTL, otherwise DefaultTTL), which belongs to the owner that LockOwner names. If the
// connection breaks while the call waits, the call asks again for the rest of its time.
//
// The call returns when ctx ends. If it may have got the lock by then, the client releases that in the background.
//
// With OpenLasting, the room needs no session yet.
//
// This client's calls with the same LockOwner share one grant, and an Unlock of one of their handles ends the others
// too. But a call with the context of WithLock's work only borrows that grant: it keeps the outer TTL, and releases
// nothing. Other clients with that owner wait for the lock, and so does a restarted process: see LockInstance.
func (h *HTTP) Lock(ctx context.Context, room, key string, opts ...LockOption) (*Lock, error) {
	return h.lock(ctx, room, key, noLimit, opts)
}

// TryLock takes a lock if nobody holds it. Otherwise the error is ErrLocked.
func (h *HTTP) TryLock(ctx context.Context, room, key string, opts ...LockOption) (*Lock, error) {
	return h.lock(ctx, room, key, 0, opts)
}

func (h *HTTP) lock(ctx context.Context, room, key string, wait time.Duration, opts []LockOption) (*Lock, error) {
	o, err := newHTTPLockOptions(wait, opts)
	o.request = h.openingLock(room, o)
	err = cmp.Or(err, o.request.err)
	if !o.choosesInstance {
		o.instance = h.instance
	}
	name := heldKey{h, room, lockName{storeName(o.store), key}}
	if err == nil && !o.shared && o.permits <= 1 { // over HTTP, each call is an owner of its own
		err = name.refuseNested(ctx, h.log, o)
	}
	lender := h.fitToHandles(ctx, name, &o)
	if err != nil {
		return nil, err
	}
	if h.ctx.Err() != nil {
		return nil, ErrClosed
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(h.ctx, cancel)()
	if err := h.handles.awaitUndos(ctx, o.ownedLock(room, key)); err != nil {
		return nil, err
	}
	w := h.newLockWait(room, key, o)
	w.confirms, w.use = true, h.handles.beginLock(o.ownedLock(room, key))
	g, err := w.run(ctx)
	closed := h.ctx.Err() != nil // nobody would renew the lock
	if closed || err != nil {
		h.handles.remove(w.use)
	}
	if w.mayHold(err) || g != nil && (err != nil || closed) {
		w.undo(ctx)
	}
	if closed {
		return nil, ErrClosed
	}
	if err != nil {
		return nil, err
	}
	l := &Lock{
		store: storeName(o.store), key: key, owner: o.request.owner, holder: g.Holder, fence: g.Fence,
		lease: o.ttl, onStatus: o.onStatus, overHTTP: true, named: o.named, instance: o.instance,
		borrowed: lender != nil && lender.fence == g.Fence && lender.Err() == nil,
	}
	l.begin(withValuesOf(ctx, h.ctx), &h.work, httpKeeper{h, room, o.request.session, w.use}, w.leaseFrom)
	h.handles.granted(w.use, l)
	return l, nil
}

// fitToHandles keeps an acquire from changing the lease that other handles of its grant count on. It returns the lock
// of the enclosing WithLock, if the acquire would only borrow that.
func (h *HTTP) fitToHandles(ctx context.Context, name heldKey, o *lockOptions) (lender *Lock) {
	if outer, nested := ctx.Value(name).(enclosing); nested {
		if o.inherited == 0 && outer.lock.Err() == nil && outer.lock.isAcquiredAgain(*o) {
			lender, o.ttl = outer.lock, outer.lock.lease
		}
		o.inherited = outer.lock.fence
	}
	isSameGrant := func(l *Lock) bool { return l.isAcquiredAgain(*o) }
	for _, l := range h.handles.live(o.ownedLock(name.room, name.name.key), isSameGrant) {
		o.ttl = max(o.ttl, l.lease)
	}
	return lender
}

func (o *lockOptions) ownedLock(room, key string) ownedLock {
	return ownedLock{roomPath(room, "locks", storeName(o.store), key), o.request.owner}
}

// newHTTPLockOptions completes the options: a lock over HTTP always has a lease and an owner. The
// owner is drawn here, so that a repeated request asks in the same name.
func newHTTPLockOptions(wait time.Duration, opts []LockOption) (lockOptions, error) {
	o, err := newLockOptions(wait, opts)
	if err == nil && o.onDetach {
		err = wire.Errorf(wire.BadRequest, "ReleaseOnDetach is for locks of a Room")
	}
	if o.named = o.request.owner != ""; !o.named {
		o.request.owner = rand.Text()
	}
	if o.ttl == 0 {
		o.ttl = DefaultTTL
	}
	return o, err
}

// Acquire takes a lock as Lock does, but does not renew it: the caller calls Renew and Release. Use
// it where one process takes a lock and another one goes on with it.
func (h *HTTP) Acquire(ctx context.Context, room, key string, opts ...LockOption) (*Grant, error) {
	o, err := newHTTPLockOptions(noLimit, opts)
	o.request = h.openingLock(room, o)
	if err := cmp.Or(err, o.request.err); err != nil {
		return nil, err
	}
	h.fitToHandles(ctx, heldKey{h, room, lockName{storeName(o.store), key}}, &o)
	if err := h.handles.awaitUndos(ctx, o.ownedLock(room, key)); err != nil {
		return nil, err
	}
	w := h.newLockWait(room, key, o)
	g, err := w.run(ctx)
	if w.mayHold(err) && !o.named { // the caller does not know the owner
		w.undo(ctx)
	}
	return g, err
}

// acquireBody is the request of an acquire over HTTP.
type acquireBody struct {
	Owner  string          `json:"owner"`
	TTLMs  int64           `json:"ttl_ms"`
	WaitMs int64           `json:"wait_ms,omitempty"`
	Data   json.RawMessage `json:"data,omitempty"`

	Mode    string `json:"mode,omitempty"`
	Permits int    `json:"permits,omitempty"`
	DelayMs int64  `json:"delay_ms,omitempty"`

	Instance string `json:"instance,omitempty"`
	Passive  bool   `json:"passive,omitempty"`
}

// Renew renews the lease of a lock and returns how long it lasts from now. If the lock is not held
// with this fence by this owner, the error is ErrNotHolder.
func (h *HTTP) Renew(
	ctx context.Context, room, key string, fence uint64, owner string, in ...StoreOption,
) (time.Duration, error) {
	g, err := answer[Grant](ctx, h, renewCall(room, key, fence, owner, in))
	if err != nil {
		return 0, err
	}
	return time.Duration(g.ExpiresInMs) * time.Millisecond, nil
}

// Release releases a lock. If the lock is not held with this fence by this owner, the error is
// ErrNotHolder. This client's handles of the grant end first.
func (h *HTTP) Release(ctx context.Context, room, key string, fence uint64, owner string, in ...StoreOption) error {
	path, err := lockPath(room, key, in)
	if err != nil {
		return err
	}
	return h.release(ctx, path, fence, owner, true)
}

// release is explicit if the program has named the grant, and not a handle.
func (h *HTTP) release(ctx context.Context, path string, fence uint64, owner string, explicit bool) error {
	ctx, done := h.handles.beginRelease(ctx, ownedLock{path, owner}, fence, explicit)
	defer done()
	c := newCall(http.MethodDelete, path, nil)
	setNumber(c.query, "fence", fence)
	setString(c.query, "owner", owner)
	c.write("").settledBy = settleLocks
	err := h.do(ctx, c, nil)
	if MayHaveApplied(err) || err != nil && ctx.Err() != nil { // httpKeeper.release repeats the latter
		id, abandoned := grantID{c.path, fence}, h.abandoned // the timer must not keep h alive
		abandoned.Store(id, nil)
		time.AfterFunc(repeatLimit, func() { abandoned.Delete(id) })
	}
	return err
}

// grantID is the path of a lock, and a fence.
type grantID struct {
	path  string
	fence uint64
}

// Break takes a lock away from its holders. The next in the queue gets it. If nobody holds it, the
// error is ErrNotHolder. A late call can end the next holder's lock, so prefer BreakFence.
func (h *HTTP) Break(ctx context.Context, room, key string, in ...StoreOption) error {
	return h.breakLock(ctx, room, key, nil, in, requestOptions{})
}

// BreakFence is like Break, but ends only the grant with this fence, which LockInfo shows. If that grant has already
// ended, the error is ErrNotHolder. A fence of 0 is refused with ErrBadRequest.
func (h *HTTP) BreakFence(ctx context.Context, room, key string, fence uint64, in ...StoreOption) error {
	return h.breakLock(ctx, room, key, &fence, in, requestOptions{})
}

// breakLock ends all grants if fence is nil.
func (h *HTTP) breakLock(ctx context.Context, room, key string, fence *uint64, in []StoreOption, o requestOptions) error {
	c := lockCall(http.MethodDelete, room, key, in, nil)
	c.query.Set("break", "true")
	if fence != nil {
		if *fence == 0 {
			return wire.Errorf(wire.BadRequest, "fence: 0 is not the fencing token of a holder")
		}
		setNumber(c.query, "fence", *fence)
	}
	return h.unopenedAs(wire.NotHolder, room, h.do(ctx, h.asChange(c, o), nil))
}

// LockInfo shows who holds a lock and who waits for it. If nobody does, the error is ErrNotFound.
func (h *HTTP) LockInfo(ctx context.Context, room, key string, in ...StoreOption) (*LockInfo, error) {
	info, err := answer[LockInfo](ctx, h, lockCall(http.MethodGet, room, key, in, nil))
	return info, h.unopenedAs(wire.NotFound, room, err)
}

// Validate reports whether a lock is held with this fence now.
func (h *HTTP) Validate(ctx context.Context, room, key string, fence uint64, in ...StoreOption) (bool, error) {
	c := lockCall(http.MethodGet, room, key, in, nil)
	c.query.Set("fence", strconv.FormatUint(fence, 10))
	a, err := answer[wire.Valid](ctx, h, c)
	if h.isUnopened(room, err) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return a.Valid, nil
}

func lockPath(room, key string, in []StoreOption) (string, error) {
	store, err := storeOf(in)
	return roomPath(room, "locks", store, key), err
}

func lockCall(method, room, key string, in []StoreOption, body any) *call {
	path, err := lockPath(room, key, in)
	c := newCall(method, path, body)
	c.err = cmp.Or(err, c.err)
	return c
}

// lateRelease bounds the release of a lock after the context of its caller has ended.
const lateRelease = 2 * time.Second

// httpKeeper keeps one lock over HTTP.
type httpKeeper struct {
	h       *HTTP
	room    string
	session string // in which the lock was taken; "" for the live one
	use     *lockUse
}

func (k httpKeeper) confirm(ctx context.Context, l *Lock) error {
	_, err := k.h.Renew(ctx, k.room, l.key, l.fence, l.owner, InStore(l.store))
	return err
}

// release goes on when ctx ends: otherwise the others would wait for the end of the lease.
func (k httpKeeper) release(ctx context.Context, l *Lock) error {
	k.forget(l)
	if l.borrowed {
		return nil
	}
	release := func(ctx context.Context) error {
		return k.h.release(ctx, k.use.of.path, l.fence, l.owner, false)
	}
	err := release(ctx)
	if err != nil && ctx.Err() != nil {
		k.h.work.Go(func() {
			late, cancel := context.WithTimeout(context.WithoutCancel(ctx), lateRelease)
			defer cancel()
			_ = release(late)
		})
	}
	return err
}

func (k httpKeeper) forget(*Lock) { k.h.handles.remove(k.use) }

func (k httpKeeper) put(ctx context.Context, l *Lock, value any, opts []WriteOption) (*Written, error) {
	opts = append(opts[:len(opts):len(opts)], InStore(l.store), Under(l))
	if k.session != "" {
		opts = append(opts, InSession(k.session))
	}
	return k.h.Put(ctx, k.room, l.key, value, opts...)
}
