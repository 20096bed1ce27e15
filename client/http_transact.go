package client

import (
	"cmp"
	"context"
	"errors"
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

// httpRoom is one room over HTTP. After its first read, all of its requests name the session of that read.
type httpRoom struct {
	h       *HTTP
	name    string
	isOther bool // it is another room of a transaction: it may have no session, and its reads choose none

	mu      sync.Mutex
	request requestOptions // guarded by mu
}

// Name returns the name of the room.
func (r *httpRoom) Name() string { return r.name }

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
		return 0, wire.Errorf(wire.BadRequest, "pass InSession to Transact or Tx.Room, not to its reads")
	}
	q.request = r.options()
	q.request.session = cmp.Or(q.inTx.Session, q.request.session)
	c := readCall(path, q)
	err = r.h.do(ctx, c, out)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.request.session == "" && !r.isOther {
		r.request.session = c.session
	}
	opens := r.request.lifetime != lifetime{} || q.inTx.Lasting || q.inTx.OpenMS != 0
	if errors.Is(err, ErrNoSession) && (r.isOther || opens) {
		return 0, nil
	}
	return c.rev, err
}

func (r *httpRoom) Txn(ctx context.Context, t Txn) (*TxnResult, error) {
	return r.h.txn(ctx, r.name, t, r.options())
}
