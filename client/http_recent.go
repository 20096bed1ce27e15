package client

import (
	"context"
	"net/http"

	"conclave/client/wire"
)

// SessionSearch chooses sessions. The zero value means the last 100 that have ended.
type SessionSearch struct {
	Room     string // only this room; then the sessions have their users, and there are at most 20
	Contains string // a part of the room's name, in upper or lower case
	User     string // only sessions in which this user is or was, including live ones
	Limit    int    // at most 1,000
}

// Sessions returns the sessions that have ended in the last day, as far as the node remembers them: when, why, who was
// there, and what each webhook answered. It is for servers and operators.
func (h *HTTP) Sessions(ctx context.Context, q SessionSearch) (*wire.Sessions, error) {
	c := newCall(http.MethodGet, "/v1/sessions", nil)
	setString(c.query, "room", q.Room)
	setString(c.query, "contains", q.Contains)
	setString(c.query, "user", q.User)
	setNumber(c.query, "limit", q.Limit)
	return answer[wire.Sessions](ctx, h, c)
}

// Refusals returns the writes to a room that the nodes have refused in the last day, and why. It is for servers and
// operators.
func (h *HTTP) Refusals(ctx context.Context, room string) (*wire.RefusedWrites, error) {
	return get[wire.RefusedWrites](ctx, h, roomPath(room, "refusals"))
}
