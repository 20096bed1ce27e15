package client

import "context"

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
	return h.removePeer(ctx, room, peer, false, requestOptions{})
}
