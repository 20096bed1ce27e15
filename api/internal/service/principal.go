package service

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"time"

	"conclave/access"
	"conclave/access/token"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
)

// Anybody is the identity of all callers of a server without an Authenticator, and of those on this machine at the port
// for operators. They may do everything.
var Anybody = &token.Identity{}

// Principal is the sender of a request or of a hello. It is determined once, from all of the sender's credentials, and
// only this package can make one. The zero value has no rights.
type Principal struct {
	// id is who the token names. If a peer's key has decided, id comes from that peer and never from a token beside the
	// key: it is nil unless the peer is a backend.
	id *token.Identity
	// peer is the peer whose valid key the request has, and profile is the profile of its session.
	peer    *fsm.Peer
	profile string
	// namedPeer is the peer that an HTTP request names, and badPeer says why it was not accepted. That is reported after
	// the form of the request.
	namedPeer string
	badPeer   error
}

var unrestricted, anonymous = &Principal{id: Anybody}, &Principal{}

// Unidentified returns the sender of a request whose credentials were not looked at. On a server without tokens that
// sender may do everything, and otherwise nothing.
func (s *Service) Unidentified() *Principal {
	if s.auth == nil {
		return unrestricted
	}
	return anonymous
}

// IsBackend reports whether the sender is not an app's user.
func (p *Principal) IsBackend() bool { return isBackend(p.id) }

// IsProvenBackend reports whether a token, or the key of a peer, shows that the sender is a backend. Without tokens, it
// could be any guest.
func (p *Principal) IsProvenBackend() bool {
	return p.HasToken() && p.IsBackend() || p.peer.IsBackend()
}

// IsHidden reports whether the sender may observe, but must not join.
func (p *Principal) IsHidden() bool { return p.id != nil && p.id.Hidden }

// IsPeer reports whether the sender has proved only that it has a peer's key.
func (p *Principal) IsPeer() bool { return p.peer != nil }

// HasToken reports whether the sender has its rights from a token.
func (p *Principal) HasToken() bool { return p.id != nil && p.id != Anybody }

// Describe returns what the sender's token says. The sender must have one.
func (p *Principal) Describe() (user, role string, expires time.Time) {
	return p.id.Who.User, p.id.Who.Role, p.id.Expires
}

// CheckOperator returns an error if the sender is no operator. It does not look at revocations.
func (p *Principal) CheckOperator() error {
	if p.id != Anybody && (p.id == nil || p.id.Who.Role != access.Operator) {
		return wire.Errorf(wire.Forbidden, "only operators may do this").With("action", access.Operator)
	}
	return nil
}

// MayList reports whether the sender may list the rooms that it covers.
func (p *Principal) MayList() bool { return p.id == Anybody || p.id != nil && p.id.Lists }

// Covers reports whether the sender's token is for a room. Only the pattern of all rooms covers "*".
func (p *Principal) Covers(room string) bool {
	return p.id == Anybody || p.id != nil && p.id.Covers(room)
}

// Patterns returns the rooms that a sender who may list them covers: see token.Identity.Patterns.
func (p *Principal) Patterns() []string {
	if p.id == Anybody {
		return []string{"*"}
	}
	return p.id.Patterns()
}

// Share returns the name under which the sender pays for work: see fsm.Caller.Address.
func (p *Principal) Share(from netip.Addr) string {
	switch {
	case p.peer != nil:
		return CallerAs(p.peer, from).Address
	case p.id == nil:
		return addressName(from)
	}
	return CallerWith(p.id, from).Address
}

// PeerID returns the peer whose key the sender has shown, "" if there is none.
func (p *Principal) PeerID() string {
	if p.peer == nil {
		return ""
	}
	return p.peer.ID
}

// OutsideRooms returns the sender as the caller of a request that is about no room. The sender must not be a peer.
func (p *Principal) OutsideRooms(from netip.Addr) fsm.Caller {
	return CallerWith(cmp.Or(p.id, Anybody), from)
}

// CallerOf returns the caller of an HTTP request in a room: a peer if it has sent its key, otherwise the sender of the
// token. owner is the name under which the latter owns locks.
func (s *Service) CallerOf(
	ctx context.Context, who *Principal, room, owner string, from netip.Addr,
) (fsm.Caller, error) {
	switch {
	case errors.Is(who.badPeer, errHalfAPeer):
		return fsm.Caller{}, errHalfAPeer
	case who.namedPeer != "" && owner != "" && owner != who.namedPeer:
		return fsm.Caller{}, protocol.BadRequest("owner", "a peer always owns its locks itself; leave owner out")
	case who.peer != nil:
		return CallerAs(who.peer, s.shareOf(from)), nil
	}
	by, err := callerIn(room, who.id, s.shareOf(from))
	by.Owner = owner
	switch {
	case who.badPeer == nil:
		return by, err
	case protocol.WireError(who.badPeer).Code == wire.Unavailable:
		return by, who.badPeer
	case err == nil:
		err = s.Allowed(ctx, room, &by, HasRights)
	}
	return by, cmp.Or(err, who.badPeer) // only a caller with rights learns whether the room has a session
}

// callerIn returns the caller that has a token, for requests in a room. The token must be for that room. from is the
// client's address.
func callerIn(room string, id *token.Identity, from netip.Addr) (fsm.Caller, error) {
	if id != Anybody && (id == nil || !id.Covers(room)) {
		return fsm.Caller{}, wire.Errorf(wire.Forbidden, `the token is not for this room: its claim "room" must name it`).
			With("action", "room")
	}
	return CallerWith(id, from), nil
}

// CallerWith returns the caller that has a token.
func CallerWith(id *token.Identity, from netip.Addr) fsm.Caller {
	if id == Anybody {
		return fsm.Caller{Address: addressName(from)}
	}
	by := fsm.Caller{User: id.Who.User, Address: customer(id.Key, id.Who.User), Token: &fsm.Token{
		Role: id.Who.Role, Vars: id.Who.Vars, Opens: id.Who.Opens, Peer: id.Who.Peer, Name: id.Name, Ref: id.Ref,
		Key: id.Key,
	}}
	by.Token.Issued = issuedOf(id)
	if isBackend(id) {
		by.Address = "" // the shares are for users
	}
	return by
}

// issuedOf returns the fsm.Token.Issued of a caller.
func issuedOf(id *token.Identity) int64 {
	switch {
	case id.IssuedAt.IsZero():
		return 0
	case id.Renewable():
		return fsm.RenewedAt(id.IssuedAt.Unix())
	}
	return max(id.IssuedAt.Unix(), 0)
}

// CallerAs returns a peer as a caller. What it may do is up to the state, so it has no Token.
func CallerAs(p *fsm.Peer, from netip.Addr) fsm.Caller {
	by := fsm.Caller{Kind: fsm.CallerPeer, Peer: p.ID, User: p.User, Address: p.Address}
	if p.Token == nil {
		by.Address = addressName(from)
	}
	return by
}

// shareOf returns the address for whose shares of the cluster a caller without a token counts: its own, or none if one
// address may use everything.
func (s *Service) shareOf(addr netip.Addr) netip.Addr {
	if s.cfg.AddressShare == 100 {
		return netip.Addr{}
	}
	return addr
}

func addressName(addr netip.Addr) string {
	if !addr.IsValid() {
		return ""
	}
	return addr.String()
}

// customer names the user of a token for limits that span rooms. Keys may belong to different companies, and each may
// have a user of the same name.
func customer(key, user string) string { return key + "/" + user }

// IsBackend reports whether a caller is not an app's user: everybody on a server without tokens, and the roles server
// and operator otherwise.
func isBackend(id *token.Identity) bool {
	return id == Anybody || id != nil && (id.Who.Role == access.Server || id.Who.Role == access.Operator)
}

// NotRevoked returns an error if the sender's token was revoked. It is for requests that the state machine does not
// decide. This node may not know yet that a revocation was lifted, so it refuses only after a linearizable read.
func (s *Service) NotRevoked(ctx context.Context, who *Principal) error {
	if !s.SeemsRevoked(who) {
		return nil
	}
	v, err := s.read(ctx)
	if err != nil {
		return err
	}
	return revokedIn(v, who.id)
}

// SeemsRevoked reports whether the sender's token was revoked, as far as this node knows.
func (s *Service) SeemsRevoked(who *Principal) bool {
	return who.HasToken() && revokedIn(s.node.View(), who.id) != nil
}

// revokedIn returns an error if a token is revoked as of a view.
func revokedIn(v *fsm.View, id *token.Identity) error {
	by := CallerWith(id, netip.Addr{})
	if no := v.RefuseRevoked(by.User, by.Token); no != nil {
		return no
	}
	return nil
}
