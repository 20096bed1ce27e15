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

// opening completes the options of a write or a lock. If the call has chosen no lifetime, it gets that of its handle, or
// else OpenLasting if Config.LastingRooms names its room.
func (h *HTTP) opening(room string, o requestOptions) requestOptions {
	o.lifetime = cmp.Or(o.lifetime, o.declared, lifetime{lasting: h.cfg.isLasting(room)})
	return o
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
