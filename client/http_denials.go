package client

import (
	"context"

	"conclave/client/wire"
)

// Revocations returns the revocations that are in force. It is for operators. Unrevoke ends one.
func (h *HTTP) Revocations(ctx context.Context) ([]wire.Revocation, error) {
	all, err := get[wire.Revocations](ctx, h, "/v1/policy/revocations")
	if err != nil {
		return nil, err
	}
	return all.Revocations, nil
}

// Barred returns the users who are banned from a room. It is for servers and operators. Unbar ends a ban.
func (h *HTTP) Barred(ctx context.Context, room string) ([]wire.Ban, error) {
	all, err := get[wire.Bans](ctx, h, roomPath(room, "barred"))
	if err != nil {
		return nil, err
	}
	return all.Barred, nil
}
