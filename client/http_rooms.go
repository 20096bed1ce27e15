package client

import (
	"cmp"
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"conclave/client/wire"
)

// Info returns the version and features of the server that answers.
func (h *HTTP) Info(ctx context.Context) (*ServerInfo, error) {
	return get[ServerInfo](ctx, h, "/v1")
}

// Room returns the live session of a room: its limits, and how much of them is used. If the room
// has none, the error is ErrNoSession.
func (h *HTTP) Room(ctx context.Context, room string) (*RoomInfo, error) {
	return get[RoomInfo](ctx, h, roomPath(room))
}

// FitQuery describes what a room will hold after a series of writes. Bytes are those of keys and values.
type FitQuery struct {
	Keys, Bytes               int
	GrowingKeys, GrowingBytes int    // of the entries that the series creates or enlarges
	Lasting                   bool   // the series also makes the room persistent
	Reopen                    string // the profile of a new session that replaces the live one; "" for none
}

// Fit returns ErrLimitExceeded if a quota of the policy or the cluster would stop a series of writes
// to a live room. Otherwise it returns the room's own limits, for the caller to compare. It
// reserves nothing.
func (h *HTTP) Fit(ctx context.Context, room string, q FitQuery) (*wire.Limits, error) {
	c := newCall(http.MethodGet, roomPath(room, "fit"), nil)
	setNumber(c.query, "keys", q.Keys)
	setNumber(c.query, "bytes", q.Bytes)
	setNumber(c.query, "growing_keys", q.GrowingKeys)
	setNumber(c.query, "growing_bytes", q.GrowingBytes)
	setString(c.query, "reopen", q.Reopen)
	if q.Lasting {
		c.query.Set("lasting", "true")
	}
	return answer[wire.Limits](ctx, h, c)
}

// OpenOption says what a new session is like: Profile, Grace, Linger, IdleTimeout, Lasting,
// LastingFor, Content, RaiseLimits. What is not given is as the profile and the server say.
type OpenOption interface{ open(*opening) }

type openFunc func(*opening)

func (f openFunc) open(o *opening) { f(o) }

// opening is the body of the request that opens a session. Durations are in milliseconds.
type opening struct {
	Profile     string                    `json:"profile,omitempty"`
	Linger      *int64                    `json:"linger_ms,omitempty"`
	Grace       *int64                    `json:"grace_ms,omitempty"`
	IdleTimeout int64                     `json:"idle_timeout_ms,omitempty"`
	Lasting     bool                      `json:"lasting,omitempty"`
	Silence     *int64                    `json:"silence_ms,omitempty"`
	Stores      map[string]map[string]any `json:"stores,omitempty"`
	Keep        map[string]int            `json:"keep,omitempty"`
	Raise       bool                      `json:"raise,omitempty"`

	request requestOptions
	err     error // of an option
}

// duration makes an option of a duration.
func duration(name string, d time.Duration, set func(o *opening, ms int64)) OpenOption {
	return openFunc(func(o *opening) {
		set(o, d.Milliseconds())
		o.err = cmp.Or(o.err, tooShort(name, d))
	})
}

// Profile names the profile of limits, "standard" or "large" for example. "" means the server's
// default.
func Profile(name string) OpenOption { return openFunc(func(o *opening) { o.Profile = name }) }

// RaiseLimits gives a live session the limits of Profile, too. The error is ErrConflict if a limit would shrink, and
// ErrForbidden if the room's policy names another profile. It is for servers and operators.
func RaiseLimits() OpenOption { return openFunc(func(o *opening) { o.Raise = true }) }

// OnlySession makes OpenRoom change this live session, and never open one. If it has ended, the error is ErrSessionEnded.
func OnlySession(id string) OpenOption {
	return openFunc(func(o *opening) { o.request.session, o.err = id, cmp.Or(o.err, checkSession(id)) })
}

// Grace is how long a peer whose connection is lost may take to come back, at most 10 minutes. With
// 0 it leaves at once.
func Grace(d time.Duration) OpenOption {
	return duration("Grace", d, func(o *opening, ms int64) { o.Grace = &ms })
}

// Linger is how long the session goes on after its last peer has left. With 0 it ends at once.
func Linger(d time.Duration) OpenOption {
	return duration("Linger", d, func(o *opening, ms int64) { o.Linger = &ms })
}

// IdleTimeout ends the session if for so long nobody has joined, no lock was held and nothing was
// written. It counts until the first peer joins. 0 means the server's default.
func IdleTimeout(d time.Duration) OpenOption {
	return duration("IdleTimeout", d, func(o *opening, ms int64) { o.IdleTimeout = ms })
}

// Lasting makes a session that does not end with its last peer. It ends by EndRoom, or after the
// inactivity that its profile or LastingFor has set. A live session lasts from now on.
// Lasting excludes Linger and IdleTimeout.
func Lasting() OpenOption { return openFunc(func(o *opening) { o.Lasting = true }) }

// LastingFor is Lasting with another time of silence, at most 3650 days. With 0, only EndRoom ends
// the session. Only servers and operators may choose the time.
func LastingFor(silence time.Duration) OpenOption {
	return duration("LastingFor", silence, func(o *opening, ms int64) { o.Lasting, o.Silence = true, &ms })
}

// Content is what a store holds from the beginning. Values are encoded as JSON.
func Content(store string, data map[string]any) OpenOption {
	return openFunc(func(o *opening) {
		if o.Stores == nil {
			o.Stores = map[string]map[string]any{}
		}
		o.Stores[storeName(store)] = orEmpty(data)
	})
}

// OpenRoom opens a session before a peer joins. If the room has a live session already, that one
// is returned. Only Lasting, LastingFor, RaiseLimits and Keep change it. In Config.LastingRooms, Lasting is the default.
func (h *HTTP) OpenRoom(ctx context.Context, room string, opts ...OpenOption) (*RoomInfo, error) {
	info, _, err := h.EnsureRoom(ctx, room, opts...)
	return info, err
}

// EnsureRoom is OpenRoom, and also reports whether this call has opened the session. If not, Content was not written.
func (h *HTTP) EnsureRoom(ctx context.Context, room string, opts ...OpenOption) (_ *RoomInfo, opened bool, _ error) {
	var body opening
	for _, o := range opts {
		o.open(&body)
	}
	if body.err != nil {
		return nil, false, body.err
	}
	switch isTemporary := body.Linger != nil || body.IdleTimeout != 0; {
	case body.Lasting:
	case isTemporary && h.isDeclared(room, &body.request):
		return nil, false, errTemporary(room)
	case !isTemporary: // the call has chosen no lifetime
		declared := h.opening(room, body.request).lifetime
		body.Lasting = declared.lasting
		if !declared.lasting {
			body.IdleTimeout = declared.open.Milliseconds()
		}
	}
	h.shortTimes.check(h.log, time.Duration(body.IdleTimeout)*time.Millisecond)
	c := newCall(http.MethodPut, roomPath(room), body)
	info, err := answer[RoomInfo](ctx, h, h.asChange(c, body.request))
	return info, err == nil && c.status == http.StatusCreated, err
}

// EndRoom ends the session of a room now: its peers are disconnected, and its entries and locks are
// gone. With InSession it ends only that session.
func (h *HTTP) EndRoom(ctx context.Context, room string, opts ...RequestOption) error {
	c := newCall(http.MethodDelete, roomPath(room), nil)
	err := h.do(ctx, h.asChange(c, newRequestOptions(opts)), nil)
	if ended, underLock := ctx.Value(endedKey{room}).(*atomic.Bool); underLock && err == nil {
		ended.Store(true)
	}
	return err
}

// Stores returns the stores of a room, with the number and the size of their keys.
func (h *HTTP) Stores(ctx context.Context, room string) ([]StoreInfo, error) {
	page, err := get[wire.Stores](ctx, h, roomPath(room, "stores"))
	if h.isUnopened(room, err) {
		return []StoreInfo{{Store: storeName("")}}, nil
	}
	if err != nil {
		return nil, err
	}
	return page.Stores, nil
}
