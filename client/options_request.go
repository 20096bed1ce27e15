package client

import (
	"cmp"
	"strings"
	"time"

	"conclave/client/wire"
)

// RequestOption modifies a change over HTTP: InSession, IdempotencyKey, LockOwner, OpenLasting, OpenSession,
// Audit. InSession also modifies a read. A Room refuses them with ErrBadRequest: it belongs to one session,
// numbers its requests by itself, and holds locks as its peer.
type RequestOption interface {
	ReadOption
	WriteOption
	LockOption
	SendOption
	request(*requestOptions)
}

// requestOptions are what only HTTP takes.
type requestOptions struct {
	session, idempotencyKey, owner string
	audit                          string
	lifetime                                // that the call itself has chosen
	declared                       lifetime // that of the call's handle; see HTTP.opening
	fences                         string   // those of the call's handle, as in wire.HeaderFences
	err                            error    // of an option
}

// lifetime says how a change opens its room. The zero value opens none.
type lifetime struct {
	open    time.Duration
	lasting bool
}

type requestFunc func(*requestOptions)

func (f requestFunc) request(r *requestOptions) { f(r) }
func (f requestFunc) write(c *change) error     { f(&c.request); return c.request.err }
func (f requestFunc) send(c *change) error      { f(&c.request); return c.request.err }
func (f requestFunc) lock(o *lockOptions) error { f(&o.request); return o.request.err }
func (f requestFunc) key()                      {}

func (f requestFunc) list(q *query) {
	f(&q.request)
	if q.request.err != nil {
		q.err = q.request.err
	} else if q.request != (requestOptions{session: q.request.session}) {
		q.err = wire.Errorf(wire.BadRequest, "InSession is the only RequestOption that a read takes")
	}
}

func newRequestOptions(opts []RequestOption) (r requestOptions) {
	for _, o := range opts {
		o.request(&r)
	}
	return r
}

// refuseInRoom refuses the options that a Room does not take.
func (r requestOptions) refuseInRoom() error {
	if r != (requestOptions{}) {
		return wire.Errorf(wire.BadRequest,
			"InSession, IdempotencyKey, LockOwner, OpenLasting, OpenSession, Audit and locks of HTTP "+
				"are for calls of HTTP, not of a Room")
	}
	return nil
}

// asChange makes c a change of a room, which has these options, and depends on Config.Fences.
func (h *HTTP) asChange(c *call, r requestOptions) *call {
	r.set(c)
	if room, route := c.inRoom(); !strings.HasPrefix(route, "locks/") {
		c.writes = []string{room}
	}
	fences := r.fences
	if len(h.cfg.Fences) > 0 {
		fences = strings.TrimSuffix(wire.FormatFences(h.cfg.Fences)+", "+fences, ", ")
	}
	if fences != "" {
		c.header.Set(wire.HeaderFences, fences)
	}
	return c
}

// set adds the options to a call, which is a write from now on.
func (r requestOptions) set(c *call) {
	c.err = cmp.Or(c.err, r.err)
	if r.session != "" {
		c.header.Set("Conclave-Session", r.session)
	}
	if r.audit != "" {
		c.header.Set("Conclave-Audit", r.audit)
	}
	setString(c.query, "owner", r.owner)
	if r.lasting {
		c.query.Set("lasting", "true")
	} else {
		setMillis(c.query, "open_ms", r.open)
	}
	c.write(r.idempotencyKey)
}

// InSession makes the change or the read only in that session of the room. If it is over, the error is
// ErrSessionEnded. An empty id is refused with ErrBadRequest.
func InSession(session string) RequestOption {
	return requestFunc(func(r *requestOptions) { r.session, r.err = session, cmp.Or(r.err, checkSession(session)) })
}

// checkSession refuses an empty id, which would select whichever session is live.
func checkSession(id string) error {
	if id == "" {
		return wire.Errorf(wire.BadRequest, "the session's id is empty: leave out the option to use the live session")
	}
	return nil
}

// IdempotencyKey identifies the change, so that a program can safely repeat it, even after a
// restart: the servers apply changes with the same key once, and remember the answer for at least
// 10 minutes. A key has 1 to 128 characters and should be random. Without one (or with ""), each
// call draws its own, which covers the retries that the call makes itself. Prefer that for
// frequent calls: the servers remember every chosen key, and each caller has a limited share of that memory. If a write's key was used in
// an earlier session of the room, nothing is written, and the error is ErrUnknownOutcome.
func IdempotencyKey(key string) RequestOption {
	return requestFunc(func(r *requestOptions) { r.idempotencyKey = key })
}

// LockOwner names the owner of a lock: to take the lock as that owner, or to write with its Fence.
// Anybody who knows the name can act as the owner, so choose a random one. Without it (or with ""),
// Lock draws one.
func LockOwner(owner string) RequestOption {
	return requestFunc(func(r *requestOptions) { r.owner = owner })
}

// OpenLasting opens a persistent session if the room has none, and makes a live one persistent: see Lasting. Use it for
// the locks and keys of backends. Either step needs the right "open". It takes precedence over OpenSession.
// A session that a backend makes persistent before any peer has joined has no inactivity timeout, unless its profile
// names one.
func OpenLasting() RequestOption { return requestFunc(func(r *requestOptions) { r.lasting = true }) }

// OpenSession opens a session if the room has none. That session ends when it was not used for the
// time idle. Without it (or with 0), the error in a room without a session is ErrNoSession. In a room that Config.LastingRooms
// or the handle declares persistent, the call fails with ErrBadRequest.
func OpenSession(idle time.Duration) RequestOption {
	return requestFunc(func(r *requestOptions) { r.open = idle })
}

// Audit has the node write the change to its audit log, with a note such as the number of a ticket. The note has the
// form of a key. This is for servers and operators.
func Audit(note string) RequestOption {
	return requestFunc(func(r *requestOptions) { r.audit = note })
}
