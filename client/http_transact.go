package client

import (
	"context"
	"errors"
	"slices"
	"sync"

	"conclave/client/wire"
)

// Transact changes keys depending on what they are, as the function Transact does in a Room. It stays in the session
// that it has read first: if that one ends, the error is ErrSessionEnded. With OpenLasting or OpenSession, a room
// without a session reads as empty. It refuses IdempotencyKey, because each attempt is another request.
func (h *HTTP) Transact(
	ctx context.Context, room string, f func(tx *Tx) error, opts ...RequestOption,
) (rev uint64, err error) {
	r := &httpRoom{h: h, name: room, request: h.opening(room, newRequestOptions(opts))}
	if r.request.err != nil {
		return 0, r.request.err
	}
	if r.request.idempotencyKey != "" {
		return 0, wire.Errorf(wire.BadRequest, "Transact takes no IdempotencyKey; let it write a key that marks it as done")
	}
	return transact(ctx, r, r.Txn, false, f)
}

// Fenced returns a handle whose writes depend on a lock that was taken over HTTP. They go to the lock's room, and
// Fenced.Room returns the handle for another one.
func (h *HTTP) Fenced(l *Lock) *Fenced {
	if l == nil || !l.overHTTP {
		return &Fenced{err: errNoLock()}
	}
	k := l.keeper.(httpKeeper)
	home := &httpRoom{h: h, name: k.room, request: requestOptions{session: k.session, owner: l.owner}}
	return &Fenced{room: home, home: home, lock: l}
}

// WithFencedLock is WithLock for work that writes through a Fenced.
func (h *HTTP) WithFencedLock(
	ctx context.Context, room, key string, work func(ctx context.Context, held *Fenced) error, opts ...LockOption,
) error {
	return h.WithLock(ctx, room, key, func(ctx context.Context, l *Lock) error { return work(ctx, h.Fenced(l)) }, opts...)
}

// httpRoom is one room over HTTP. After its first read, all of its requests name the session of that read.
type httpRoom struct {
	h       *HTTP
	name    string
	isOther bool // it is another room of a transaction: it may have no session, and stays in none

	mu      sync.Mutex
	request requestOptions // guarded by mu
}

// Name returns the name of the room.
func (r *httpRoom) Name() string { return r.name }

// fork returns a copy whose reads do not tie r to a session.
func (r *httpRoom) fork() *httpRoom { return &httpRoom{h: r.h, name: r.name, request: r.options()} }

func (r *httpRoom) options() requestOptions {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.request
}

func (r *httpRoom) getWithRev(ctx context.Context, key string, opts []ReadOption) (e *Entry, rev uint64, err error) {
	q := newRead("get", key, opts)
	store := q.takeStore()
	rev, err = r.read(ctx, roomPath(r.name, "stores", store, "keys", key), q, &e)
	if err == nil && e == nil {
		err = notFound(store, key)
	}
	return e, rev, err
}

func (r *httpRoom) listAll(ctx context.Context, opts ...ListOption) (*Entries, error) {
	return listOverHTTP(opts, func(opts ...ListOption) (*Entries, error) { return r.list(ctx, opts...) })
}

func (r *httpRoom) list(ctx context.Context, opts ...ListOption) (*Entries, error) {
	q, page := newQuery("list", opts), new(Entries)
	_, err := r.read(ctx, roomPath(r.name, "stores", q.takeStore()), q, page)
	if errors.Is(err, ErrNotFound) { // a store without entries does not exist
		err = nil
	}
	return page, err
}

// read leaves out as it is if the room has no session, and a write would open one.
func (r *httpRoom) read(ctx context.Context, path string, q *query, out any) (rev uint64, err error) {
	if q.request.session != "" {
		return 0, wire.Errorf(wire.BadRequest, "pass InSession to Transact, not to its reads")
	}
	q.request = r.options()
	c := readCall(path, q)
	err = r.h.do(ctx, c, out)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.request.session == "" && !r.isOther {
		r.request.session = c.session
	}
	if errors.Is(err, ErrNoSession) && (r.isOther || r.request.lasting || r.request.open != 0) {
		return 0, nil
	}
	return c.rev, err
}

func (r *httpRoom) Txn(ctx context.Context, t Txn) (*TxnResult, error) {
	t, o := withinRoom(r.name, t), r.options()
	if slices.ContainsFunc(t.Then, writesOtherRoom) { // it opens no room
		o.lasting, o.open = false, 0
	}
	return r.h.txn(ctx, r.name, t, o)
}

func (r *httpRoom) Validate(ctx context.Context, key string, fence uint64, in ...StoreOption) (bool, error) {
	return r.h.Validate(ctx, r.name, key, fence, in...)
}
