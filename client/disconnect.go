package client

import (
	"context"
	"net/http"
)

// DisconnectPeer removes a peer from the room like RemovePeer, but does not ban its user, who can join again at once.
func (r *Room) DisconnectPeer(ctx context.Context, peer string) error {
	return r.do(ctx, "remove_peer", struct {
		Do   string `json:"do"`
		Peer string `json:"peer"`
		Bar  bool   `json:"bar"`
	}{Do: "remove_peer", Peer: peer}, nil)
}

// DisconnectPeer removes a peer from a room without banning its user, as Room.DisconnectPeer does.
func (h *HTTP) DisconnectPeer(ctx context.Context, room, peer string) error {
	c := newCall(http.MethodDelete, roomPath(room, "peers", peer), nil)
	c.query.Set("bar", "false")
	return h.do(ctx, c.write(""), nil)
}
