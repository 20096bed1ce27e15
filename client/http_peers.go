package client

import (
	"context"
	"net/http"
)

// RemovePeer removes a peer from a room, as Room.RemovePeer does.
func (h *HTTP) RemovePeer(ctx context.Context, room, peer string) error {
	return h.removePeer(ctx, room, peer, true, requestOptions{})
}

func (h *HTTP) removePeer(ctx context.Context, room, peer string, bar bool, o requestOptions) error {
	c := newCall(http.MethodDelete, roomPath(room, "peers", peer), nil)
	if !bar {
		c.query.Set("bar", "false")
	}
	return h.do(ctx, h.asChange(c, o), nil)
}

// Bar bans a user from a room, whether or not the user is there, and removes the user's peers. The ban lasts until the
// session ends, or for 24 hours in a persistent room. It is for servers and operators.
func (h *HTTP) Bar(ctx context.Context, room, user string) error {
	return h.changeBan(ctx, http.MethodPut, room, user, requestOptions{})
}

// Unbar lets a user who was banned or whose peer was removed come back into the room.
func (h *HTTP) Unbar(ctx context.Context, room, user string) error {
	return h.changeBan(ctx, http.MethodDelete, room, user, requestOptions{})
}

func (h *HTTP) changeBan(ctx context.Context, method, room, user string, o requestOptions) error {
	return h.do(ctx, h.asChange(newCall(method, roomPath(room, "barred", user), nil), o), nil)
}

// Peer returns one peer of a room. If it is not there, the error is ErrNotFound.
func (h *HTTP) Peer(ctx context.Context, room, peer string) (*Peer, error) {
	return get[Peer](ctx, h, roomPath(room, "peers", peer))
}

// SetPeer changes the name, ref or data of a peer. What is nil stays as it is. If the peer is not
// in the room, the error is ErrNotFound.
func (h *HTTP) SetPeer(ctx context.Context, room, peer string, to Self, opts ...RequestOption) error {
	body, err := to.encode()
	if err != nil {
		return err
	}
	return h.setPeer(ctx, room, peer, body, opts)
}

// SetRole changes the role of a peer.
func (h *HTTP) SetRole(ctx context.Context, room, peer, role string, opts ...RequestOption) error {
	return h.setPeer(ctx, room, peer, struct {
		Role string `json:"role"`
	}{role}, opts)
}

func (h *HTTP) setPeer(ctx context.Context, room, peer string, body any, opts []RequestOption) error {
	c := newCall(http.MethodPatch, roomPath(room, "peers", peer), body)
	return h.do(ctx, h.asChange(c, newRequestOptions(opts)), nil)
}
