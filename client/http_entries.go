package client

import (
	"context"
	"net/http"
)

// Get reads an entry, as Room.Get does.
func (h *HTTP) Get(ctx context.Context, room, key string, opts ...ReadOption) (*Entry, error) {
	q := newRead("get", key, opts)
	store := q.takeStore()
	entry, err := read[Entry](ctx, h, roomPath(room, "stores", store, "keys", key), q)
	if h.isUnopened(room, err) {
		return nil, notFound(store, key)
	}
	return entry, err
}

// Reader returns a room for GetAs:
//
//	plan, rev, err := client.GetAs[Plan](ctx, h.Reader("jobs"), "plan")
func (h *HTTP) Reader(room string) Reader { return httpReader{h, room} }

type httpReader struct {
	h    *HTTP
	room string
}

func (r httpReader) Get(ctx context.Context, key string, opts ...ReadOption) (*Entry, error) {
	return r.h.Get(ctx, r.room, key, opts...)
}

// List reads a page of a store, as Room.List does. In Config.LastingRooms, a store that does not exist is empty.
func (h *HTTP) List(ctx context.Context, room string, opts ...ListOption) (*Entries, error) {
	q := newQuery("list", opts)
	store := q.takeStore()
	page, err := read[Entries](ctx, h, roomPath(room, "stores", store), q)
	if h.isUnopened(room, err) || h.cfg.isLasting(room) && isMissingStore(err) {
		return &Entries{Store: store, Entries: []Entry{}}, nil
	}
	return page, err
}

// takeStore takes the store out of the options, for the path.
func (q *query) takeStore() string {
	store := storeName(q.Store)
	q.Store = ""
	return store
}

// read answers a GET with the options of a read. The servers refuse those that have no meaning for
// the path.
func read[T any](ctx context.Context, h *HTTP, path string, q *query) (*T, error) {
	return answer[T](ctx, h, readCall(path, q))
}

func readCall(path string, q *query) *call {
	c := newCall(http.MethodGet, path, nil)
	c.err = q.err
	if q.request.session != "" {
		c.header.Set("Conclave-Session", q.request.session)
	}
	setString(c.query, "store", q.Store)
	setString(c.query, "consistency", q.Consistency)
	setNumber(c.query, "min_rev", q.MinRev)
	setString(c.query, "prefix", q.Prefix)
	setString(c.query, "after", q.After)
	setString(c.query, "before", q.Before)
	setNumber(c.query, "limit", q.Limit)
	if q.all {
		c.query.Set("all", "true")
		c.large = true
	}
	return c
}
