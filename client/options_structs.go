package client

import (
	"cmp"
	"time"
)

// Each struct here is several options in one. A member that is zero is left out, except LockParams.Wait.

// RequestParams is a RequestOption: InSession and IdempotencyKey.
//
// Deprecated: Pass each option by itself.
type RequestParams struct {
	Session        string
	IdempotencyKey string
}

func (p RequestParams) request(r *requestOptions) {
	r.session, r.idempotencyKey = cmp.Or(p.Session, r.session), cmp.Or(p.IdempotencyKey, r.idempotencyKey)
}
func (p RequestParams) write(c *change) error     { p.request(&c.request); return nil }
func (p RequestParams) send(c *change) error      { p.request(&c.request); return nil }
func (p RequestParams) lock(o *lockOptions) error { p.request(&o.request); return nil }
func (p RequestParams) key()                      {}
func (p RequestParams) list(q *query)             { requestFunc(p.request).list(q) }

// ReadParams is a ReadOption: InStore, Stale and MinRev.
//
// Deprecated: Pass each option by itself.
type ReadParams struct {
	Store  string
	Stale  bool
	MinRev uint64
}

func (p ReadParams) key() {}
func (p ReadParams) list(q *query) {
	q.Store, q.MinRev = cmp.Or(p.Store, q.Store), cmp.Or(p.MinRev, q.MinRev)
	if p.Stale {
		Stale().list(q)
	}
}

// PageParams is a ListOption: After and Limit.
//
// Deprecated: Pass each option by itself.
type PageParams struct {
	After string
	Limit int
}

func (p PageParams) list(q *query) {
	q.After, q.Limit = cmp.Or(p.After, q.After), cmp.Or(p.Limit, q.Limit)
}

// ListParams is a ListOption for entries: those of a read, Prefix, After and Limit.
//
// Deprecated: Pass each option by itself.
type ListParams struct {
	ReadParams
	Prefix string
	After  string
	Limit  int
}

func (p ListParams) list(q *query) {
	p.ReadParams.list(q)
	PageParams{p.After, p.Limit}.list(q)
	q.Prefix = cmp.Or(p.Prefix, q.Prefix)
}

// StoreParams is a WriteOption for writes of several keys: those of a request, and InStore.
//
// Deprecated: Pass each option by itself.
type StoreParams struct {
	RequestParams
	Store string
}

func (p StoreParams) write(c *change) error {
	c.Store = cmp.Or(p.Store, c.Store)
	return p.RequestParams.write(c)
}

// WriteParams is a WriteOption for writes of one key. Set at most one of the four conditions.
//
// Deprecated: Pass each option by itself.
type WriteParams struct {
	RequestParams
	Store     string
	IfRev     *uint64
	IfVersion *uint64
	IfAbsent  bool
	IfExists  bool
	Fence     uint64
	Owner     string // see LockOwner
	TTL       time.Duration
	Bind      string        // see BoundTo
	Open      time.Duration // see OpenSession
}

func (p WriteParams) write(c *change) error {
	c.request.owner, c.request.open = cmp.Or(p.Owner, c.request.owner), cmp.Or(p.Open, c.request.open)
	opts := []WriteOption{StoreParams{p.RequestParams, p.Store}}
	switch {
	case p.IfAbsent:
		opts = append(opts, IfAbsent())
	case p.IfExists:
		opts = append(opts, IfExists())
	case p.IfRev != nil:
		opts = append(opts, IfRev(*p.IfRev))
	case p.IfVersion != nil:
		opts = append(opts, IfVersion(*p.IfVersion))
	}
	if p.Fence != 0 {
		opts = append(opts, Fence(p.Fence))
	}
	if p.TTL != 0 {
		opts = append(opts, TTL(p.TTL))
	}
	if p.Bind != "" {
		opts = append(opts, BoundTo(p.Bind))
	}
	for _, o := range opts {
		if err := o.write(c); err != nil {
			return err
		}
	}
	return nil
}

// LockParams is a LockOption.
//
// Deprecated: Pass each option by itself.
type LockParams struct {
	RequestParams
	Store    string
	Owner    string // see LockOwner
	TTL      time.Duration
	Wait     time.Duration // with 0 the call does not wait
	Data     any           // see LockData
	Shared   bool
	Permits  int
	Delay    time.Duration    // see LockDelay
	OnStatus func(LockStatus) // see OnLockStatus
	Open     time.Duration    // see OpenSession
}

func (p LockParams) lock(o *lockOptions) error {
	p.request(&o.request)
	o.request.owner, o.request.open = cmp.Or(p.Owner, o.request.owner), cmp.Or(p.Open, o.request.open)
	o.store, o.ttl, o.wait = cmp.Or(p.Store, o.store), cmp.Or(p.TTL, o.ttl), p.Wait
	o.shared, o.permits, o.delay = p.Shared || o.shared, cmp.Or(p.Permits, o.permits), cmp.Or(p.Delay, o.delay)
	if p.OnStatus != nil {
		o.onStatus = p.OnStatus
	}
	if p.Data != nil {
		return LockData(p.Data).lock(o)
	}
	return nil
}

// OpenParams is an OpenOption: Profile, Linger, Grace, IdleTimeout, and the Content of each store.
//
// Deprecated: Pass each option by itself.
type OpenParams struct {
	Profile string
	Linger  *time.Duration
	Grace   *time.Duration
	Idle    time.Duration
	Stores  map[string]map[string]any
}

func (p OpenParams) open(o *opening) {
	o.Profile, o.IdleTimeout = cmp.Or(p.Profile, o.Profile), cmp.Or(p.Idle.Milliseconds(), o.IdleTimeout)
	if p.Linger != nil {
		o.Linger = new(p.Linger.Milliseconds())
	}
	if p.Grace != nil {
		o.Grace = new(p.Grace.Milliseconds())
	}
	for store, data := range p.Stores {
		Content(store, data).open(o)
	}
}

// EventsParams has the Filter and the position of HTTP.Events. An empty list selects everything.
//
// Deprecated: Use [HTTP.WatchAfter].
type EventsParams struct {
	Store  string
	Keys   []string
	Types  []string
	Topics []string
	After  string // what Stream.Position returned; "" begins with a snapshot
}
