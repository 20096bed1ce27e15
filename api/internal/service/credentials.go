package service

import (
	"cmp"
	"context"
	"crypto/subtle"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"conclave/access"
	"conclave/access/token"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
)

// Authenticator checks tokens. *token.Verifier is one. Its errors are *token.Error.
type Authenticator interface {
	Verify(ctx context.Context, text string) (*token.Identity, error)
}

// SealedToken is a token as a caller has sent it. Other packages can only pass it on: they can neither read it nor have
// it verified without the rest of the caller's credentials being considered.
type SealedToken struct{ text string }

// HeaderToken is the header with the token of a request. Only Bearer may read it.
const HeaderToken = "Authorization"

// Bearer returns the token in the headers of a request, if any.
func Bearer(h http.Header) SealedToken {
	scheme, text, _ := strings.Cut(h.Get(HeaderToken), " ")
	if !strings.EqualFold(scheme, "bearer") {
		return SealedToken{}
	}
	return SealedToken{strings.TrimSpace(text)}
}

// TokenIn takes the field `token` of a request.
func TokenIn(o *protocol.Object) (_ SealedToken, given bool) {
	text, given := o.Str("token")
	return SealedToken{text}, given
}

// Or returns other if there is no token.
func (t SealedToken) Or(other SealedToken) SealedToken { return cmp.Or(t, other) }

// IsOneOf reports whether the token is one of some shared secrets.
func (t SealedToken) IsOneOf(secrets []string) bool {
	return t.text != "" && slices.ContainsFunc(secrets, func(secret string) bool { return sameSecret(secret, t.text) })
}

// Credentials are all that a request says about its sender.
type Credentials struct {
	Token     SealedToken
	InProcess bool // the request needs no token, because it is from the node's own client

	// The peer that the request acts as, if any, and the session that it names.
	Room, Session, Peer, Key string
}

// ChecksTokens reports whether the server wants tokens. If not, every caller may do everything.
func (s *Service) ChecksTokens() bool { return s.auth != nil }

// Identify determines the sender of an HTTP request. A valid peer key decides, and a token beside it is ignored.
// Otherwise the token must be valid.
func (s *Service) Identify(ctx context.Context, c Credentials) (*Principal, error) {
	who, err := s.identify(ctx, c)
	if err == nil && (c.Room != "" || who.MayList()) { // no policy gives a user anything outside of a room
		err = s.requirePolicy(ctx, who, c.Room)
	}
	return who, err
}

func (s *Service) identify(ctx context.Context, c Credentials) (*Principal, error) {
	id, err := s.verify(ctx, c)
	if c.Peer == "" && c.Key == "" {
		return &Principal{id: id}, err
	}
	who, badPeer := s.identifyPeer(ctx, c, id == Anybody)
	switch {
	case badPeer == nil:
		return who, nil
	case err != nil && protocol.WireError(badPeer).Code == wire.Unavailable:
		err = badPeer // the key may well be valid
	}
	return &Principal{id: id, namedPeer: c.Peer, badPeer: badPeer}, err
}

func (s *Service) verify(ctx context.Context, c Credentials) (*token.Identity, error) {
	if s.auth == nil || c.InProcess {
		return Anybody, nil
	}
	return s.auth.Verify(ctx, c.Token.text)
}

// identifyPeer checks the peer that a request acts as. trusted says that the sender needs no token.
func (s *Service) identifyPeer(ctx context.Context, c Credentials, trusted bool) (*Principal, error) {
	if c.Peer == "" || c.Key == "" {
		return nil, errHalfAPeer
	}
	p, err := s.checkPeerKey(ctx, c.Room, c.Session, c.Peer, c.Key)
	if err == nil && p.Token == nil && !trusted {
		err = joinedWithoutToken(c.Peer)
	}
	if err != nil {
		return nil, err
	}
	who := &Principal{peer: p, namedPeer: p.ID}
	if sess := s.node.View().Session(c.Room); sess != nil {
		who.profile = sess.Profile
	}
	if s.auth == nil || p.Token == nil {
		who.id = Anybody
	} else if id := (&token.Identity{Who: access.Who{User: p.User, Role: p.Token.Role}}); isBackend(id) {
		who.id = id
	}
	return who, nil
}

var errHalfAPeer = protocol.BadRequest(protocol.HeaderPeer, "must be sent together with %s", protocol.HeaderPeerKey)

// IdentifyHello determines who sends the hello of a socket, and its caller until it has a peer. A valid token for the
// room applies from now on. Without one, only a peer can go on, with its resume key.
func (s *Service) IdentifyHello(ctx context.Context, c Credentials, from netip.Addr) (*Principal, fsm.Caller, error) {
	var by fsm.Caller
	id, err := s.verify(ctx, c)
	if err == nil {
		by, err = callerIn(c.Room, id, s.shareOf(from))
	}
	if c.Peer != "" && (err != nil || revokedIn(s.node.View(), id) != nil) {
		p, no := s.checkPeerKey(ctx, c.Room, c.Session, c.Peer, c.Key)
		if no != nil && protocol.WireError(no).Code == wire.Unavailable {
			return nil, by, no
		}
		if no == nil && p.Token != nil {
			by = CallerAs(p, from)
			by.Kind, by.Peer = fsm.CallerServer, "" // until it is attached
			who := &Principal{peer: p}
			return who, by, s.requirePolicy(ctx, who, c.Room)
		}
	}
	who := &Principal{id: id}
	if err == nil {
		err = s.requirePolicy(ctx, who, c.Room)
	}
	return who, by, err
}

// HolderOf returns who a token names, and the caller that it makes in a room. It is for a token that is the subject of a
// request and not its credential. The server must check tokens.
func (s *Service) HolderOf(
	ctx context.Context, t SealedToken, room string, from netip.Addr,
) (*Principal, fsm.Caller, error) {
	id, err := s.auth.Verify(ctx, t.text)
	if err != nil {
		return nil, fsm.Caller{}, err
	}
	by, err := callerIn(room, id, from)
	return &Principal{id: id}, by, err
}

// liveKitVerifier is an Authenticator that also checks LiveKit's webhooks, as *token.Verifier does.
type liveKitVerifier interface {
	VerifyLiveKit(token string, body func() ([]byte, error)) (*token.CallServer, error)
}

// CallServer is the server of a call that has signed a webhook.
type CallServer = token.CallServer

// IdentifyLiveKit checks the signature of a webhook of LiveKit. body is called only for a sender with a known key.
func (s *Service) IdentifyLiveKit(h http.Header, body func() ([]byte, error)) (*CallServer, error) {
	verifier, ok := s.auth.(liveKitVerifier)
	if !ok {
		return nil, protocol.BadRequest("path",
			`needs --auth jwt, and LiveKit's key with "format: livekit" in the keys file`)
	}
	return verifier.VerifyLiveKit(strings.TrimPrefix(h.Get("Authorization"), "Bearer "), body)
}

// joinedWithoutToken refuses a peer that joined while the servers wanted no tokens. It could do everything.
func joinedWithoutToken(peer string) error {
	return wire.Errorf(wire.NotFound, "the peer %s joined without a token; join again", peer).With("peer", peer)
}

// checkPeerKey returns the peer whose key is right. This node may be behind, so it refuses only after a linearizable
// read. If the request names a session that has ended, the error says so instead of "no such peer".
func (s *Service) checkPeerKey(ctx context.Context, room, session, peer, key string) (*fsm.Peer, error) {
	view := s.node.View()
	if sess := view.Session(room); sess != nil {
		if p := sess.Resumable(peer, view.Now()); p != nil && sameSecret(p.Key, fsm.HashKey(key)) {
			return p, nil
		}
	}
	view, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	sess, err := protocol.LiveSession(view, room, session)
	if err != nil {
		return nil, err
	}
	p := sess.Resumable(peer, view.Now())
	if p == nil {
		return nil, wire.Errorf(wire.NotFound, "there is no peer %s in this session", peer).With("peer", peer)
	}
	if !sameSecret(p.Key, fsm.HashKey(key)) {
		return nil, wire.Errorf(wire.Forbidden, "%s is not the resume key of peer %s", protocol.HeaderPeerKey, peer).
			With("action", "act").With("peer", peer)
	}
	return p, nil
}

func sameSecret(want, got string) bool {
	return subtle.ConstantTimeCompare([]byte(want), []byte(got)) == 1
}
