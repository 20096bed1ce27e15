package client

import (
	"cmp"
	"context"

	"conclave/client/wire"
)

// Get reads an entry. If the key does not exist, the error is ErrNotFound. The read is
// linearizable: it sees every write that was acknowledged before it began, through any node. GetAs
// also decodes the value.
func (r *Room) Get(ctx context.Context, key string, opts ...ReadOption) (*Entry, error) {
	e, _, err := r.getWithRev(ctx, key, opts)
	return e, err
}

func (r *Room) getWithRev(ctx context.Context, key string, opts []ReadOption) (*Entry, uint64, error) {
	q := newRead("get", key, opts)
	var ok wire.Got
	if err := r.read(ctx, q, &ok); err != nil {
		return nil, 0, err
	}
	r.saw(ok.Rev)
	if ok.Entry == nil {
		return nil, ok.Rev, notFound(q.Store, key)
	}
	return ok.Entry, ok.Rev, nil
}

func notFound(store, key string) error {
	return wire.Errorf(wire.NotFound, "no key %q in store %q", key, storeName(store))
}

// List reads a page of a store, sorted by key. AllEntries reads all pages.
func (r *Room) List(ctx context.Context, opts ...ListOption) (*Entries, error) {
	page := new(Entries)
	if err := r.read(ctx, newQuery("list", opts), page); err != nil {
		return nil, err
	}
	r.saw(page.Rev)
	return page, nil
}

// read runs a verb that reads. A stale read is never behind what the room has seen in answers and
// events, although its connection may have moved to a node that lags (G11).
func (r *Room) read(ctx context.Context, q *query, out any) error {
	if err := cmp.Or(q.err, q.request.refuseInRoom()); err != nil {
		return err
	}
	if q.Consistency == "stale" {
		r.mu.Lock()
		q.MinRev = max(q.MinRev, r.seen, r.stream.rev)
		r.mu.Unlock()
	}
	return r.query(ctx, q.Do, q, out)
}

// saw notes a revision that an answer has shown.
func (r *Room) saw(rev uint64) {
	r.mu.Lock()
	r.seen = max(r.seen, rev)
	r.mu.Unlock()
}
