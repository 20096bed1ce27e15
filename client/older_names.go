package client

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	"conclave/client/wire"
)

// This file and options_structs.go keep programs compiling that were written for version 3b41128.

// HasCode reports whether err is a refusal with that code.
//
// Deprecated: Use errors.Is with the matching error, such as [ErrConflict].
func HasCode(err error, code wire.Code) bool { return errors.Is(err, &wire.Error{Code: code}) }

// IsConflict reports whether err is ErrConflict.
//
// Deprecated: Use errors.Is with [ErrConflict].
func IsConflict(err error) bool { return errors.Is(err, ErrConflict) }

// IsNotFound reports whether err is ErrNotFound.
//
// Deprecated: Use errors.Is with [ErrNotFound].
func IsNotFound(err error) bool { return errors.Is(err, ErrNotFound) }

// IsLocked reports whether err is ErrLocked.
//
// Deprecated: Use errors.Is with [ErrLocked].
func IsLocked(err error) bool { return errors.Is(err, ErrLocked) }

// IsStaleFence reports whether err is ErrStaleFence.
//
// Deprecated: Use errors.Is with [ErrStaleFence].
func IsStaleFence(err error) bool { return errors.Is(err, ErrStaleFence) }

// IsSessionEnded reports whether err is ErrSessionEnded.
//
// Deprecated: Use errors.Is with [ErrSessionEnded].
func IsSessionEnded(err error) bool { return errors.Is(err, ErrSessionEnded) }

// AsConflict returns what the key is now, if err says that a condition failed.
//
// Deprecated: Use errors.As with a [*ConflictError].
func AsConflict(err error) (*ConflictError, bool) {
	refused, ok := errors.AsType[*wire.Error](err)
	if !ok {
		return nil, false
	}
	return errors.AsType[*ConflictError](refusalError(refused))
}

// Modify reads a value, calls change with it, and writes the result unless somebody was faster. In that case it begins
// again, until ctx ends. change gets the zero T if the key is absent; its error ends the call. InStore also counts for
// the read. Transact does the same for several keys.
//
// Deprecated: Use [Transact].
func Modify[T any](
	ctx context.Context, r *Room, key string, change func(T) (T, error), opts ...WriteOption,
) (value T, err error) {
	write, err := newChange(putOp(key, nil), opts)
	if err != nil {
		return value, err
	}
	for {
		value, rev, err := GetAs[T](ctx, r, key, InStore(write.Store))
		if err != nil {
			return value, err
		}
		if value, err = change(value); err != nil {
			return value, err
		}
		_, err = r.Put(ctx, key, value, append(slices.Clip(opts), IfRev(rev))...)
		// If the key has not changed, a condition of the caller has failed, and would fail again.
		if conflict, ok := AsConflict(err); !ok || conflict.Rev == rev && write.If != nil {
			return value, err
		}
	}
}

// HTTPConfig is an older name of Config.
//
// Deprecated: Use [Config].
type HTTPConfig = Config

// flat returns the Config with what only its member Config has.
func (c Config) flat() Config {
	if c.Config == nil {
		return c
	}
	inner := c.Config.flat()
	if c.Servers == nil {
		c.Servers = inner.Servers
	}
	if c.LastingRooms == nil {
		c.LastingRooms = inner.LastingRooms
	}
	if c.Token == nil {
		c.Token = inner.Token
	}
	if c.DialContext == nil {
		c.DialContext = inner.DialContext
	}
	c.TLS, c.Patience = cmp.Or(c.TLS, inner.TLS), cmp.Or(c.Patience, inner.Patience)
	c.Agent, c.Logger = cmp.Or(c.Agent, inner.Agent), cmp.Or(c.Logger, inner.Logger)
	return c
}

// takePlain takes the i-th argument of AllLocks(prefix), Rooms(prefix, after, limit) and the like.
func (q *query) takePlain(i int, argument any) (ok bool) {
	switch {
	case i == 0 && (q.Do == "locks" || q.Do == "rooms"):
		q.Prefix, ok = argument.(string)
	case i == 1 && q.Do == "rooms":
		q.After, ok = argument.(string)
	case i == 2 && q.Do == "rooms":
		q.Limit, ok = argument.(int)
	}
	return ok
}

// LockState is LockInfo with InStore.
//
// Deprecated: Use [HTTP.LockInfo].
func (h *HTTP) LockState(ctx context.Context, room, store, key string) (*LockInfo, error) {
	return h.LockInfo(ctx, room, key, InStore(store))
}

// Events is WatchAfter with one filter.
//
// Deprecated: Use [HTTP.WatchAfter].
func (h *HTTP) Events(room string, p EventsParams) *Stream {
	orNil := func(list []string) []string { return append([]string(nil), list...) }
	return h.WatchAfter(room, p.After,
		Filter{Store: p.Store, Keys: orNil(p.Keys), Types: orNil(p.Types), Topics: orNil(p.Topics)})
}

// Patch sends a patch of one of the protocol's media types. Update, Append, Remove, Add, MergePatch and JSONPatch make
// these patches.
//
// Deprecated: Use those methods.
func (h *HTTP) Patch(ctx context.Context, room, key, contentType string, patch any, p WriteParams) (*Computed, error) {
	change, err := newChange(putOp(key, patch), []WriteOption{p})
	if err != nil {
		return nil, err
	}
	h.shortTimes.check(h.log, change.request.open, change.Op)
	c, err := change.call(room)
	if err != nil {
		return nil, err
	}
	c.method = http.MethodPatch // path, conditions and body are those of a put
	c.header.Set("Content-Type", contentType)
	return answer[Computed](ctx, h, c)
}
