package client

import (
	"context"
	"net/http"

	"conclave/client/wire"
)

// UnrevokeUser ends the revocation of a user's tokens, and reports whether one was in force. All tokens of the user
// that have not expired are accepted again, including those from before the revocation.
func (h *HTTP) UnrevokeUser(ctx context.Context, user string) (lifted bool, err error) {
	return h.Unrevoke(ctx, user, "")
}

// UnrevokeKey ends the revocation of a key, like UnrevokeUser.
func (h *HTTP) UnrevokeKey(ctx context.Context, id string) (lifted bool, err error) {
	return h.Unrevoke(ctx, "", id)
}

// Unrevoke ends the revocation that was made with exactly this user and key, either of which may be "". It is not
// repeated after an unknown outcome, because a repetition could lift a newer revocation.
func (h *HTTP) Unrevoke(ctx context.Context, user, key string) (lifted bool, err error) {
	c := newCall(http.MethodPost, "/v1/policy/unrevoke", wire.Revoke{User: user, Key: key})
	result, err := answer[wire.Unrevoked](ctx, h, c)
	return err == nil && result.Lifted, err
}
