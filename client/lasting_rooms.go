package client

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"conclave/client/wire"
)

// isLasting reports whether Config.LastingRooms names a room.
func (c *Config) isLasting(room string) bool {
	return slices.ContainsFunc(c.LastingRooms, func(name string) bool {
		prefix, isPattern := strings.CutSuffix(trimText(name), "*")
		return room == prefix || isPattern && strings.HasPrefix(room, prefix)
	})
}

// isDeclared reports whether Config.LastingRooms, or the handle of a call, declares its room persistent.
func (h *HTTP) isDeclared(room string, o *requestOptions) bool {
	return o.declared.lasting || h.cfg.isLasting(room)
}

// opening completes the options of a write or a lock. In a room that is declared persistent, the call asks for that.
// Elsewhere, it gets the lifetime of its handle if it has chosen none.
func (h *HTTP) opening(room string, o requestOptions) requestOptions {
	if !h.isDeclared(room, &o) {
		o.lifetime = cmp.Or(o.lifetime, o.declared)
		return o
	}
	if o.open != 0 && !o.lasting {
		o.err = cmp.Or(o.err, errTemporary(room))
	}
	o.lifetime = lifetime{lasting: true}
	return o
}

// errTemporary refuses a temporary lifetime in a room that is declared persistent, whose data it could delete.
func errTemporary(room string) error {
	return wire.Errorf(wire.BadRequest, "the room %q is declared persistent, by Config.LastingRooms or by its handle, so "+
		"OpenSession, Linger and IdleTimeout cannot apply to it; remove the option, or the declaration", room)
}

// openingLock is opening for an acquire. A passive one is no use of the room, so it opens none.
func (h *HTTP) openingLock(room string, o lockOptions) requestOptions {
	if o.passive {
		return o.request
	}
	return h.opening(room, o.request)
}

// isUnopened reports whether err only says that nobody has written to one of Config.LastingRooms yet.
func (h *HTTP) isUnopened(room string, err error) bool {
	return errors.Is(err, ErrNoSession) && h.cfg.isLasting(room)
}

// unopenedAs returns err, or for an unopened room the code that a lock which nobody holds would give.
func (h *HTTP) unopenedAs(code wire.Code, room string, err error) error {
	if h.isUnopened(room, err) {
		return wire.Errorf(code, "nobody holds this lock")
	}
	return err
}

// isMissingStore tells a store without entries from a missing route, which means that a server's URL is wrong.
func isMissingStore(err error) bool {
	refusal, ok := errors.AsType[*wire.Error](err)
	return ok && refusal.Code == wire.NotFound && refusal.Details["store"] != nil
}
