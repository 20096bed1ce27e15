package api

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
	"conclave/client/wire"
	"conclave/fsm"
)

// Authenticator checks tokens. *token.Verifier is one. Its errors are *token.Error.
type Authenticator interface {
	Verify(ctx context.Context, text string) (*token.Identity, error)
}

// sealedToken is a token as a caller has sent it. Other packages can only pass it on: they can neither read it nor have
// it verified without the rest of the caller's credentials being considered.
type sealedToken struct{ text string }

// bearer returns the token in the headers of a request, if any.
func bearer(h http.Header) sealedToken {
	scheme, text, _ := strings.Cut(h.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "bearer") {
		return sealedToken{}
	}
	return sealedToken{strings.TrimSpace(text)}
}

// tokenIn takes the field `token` of a request.
func tokenIn(o *object) (_ sealedToken, given bool) {
	text, given := o.str("token")
	return sealedToken{text}, given
}

// or returns other if there is no token.
func (t sealedToken) or(other sealedToken) sealedToken { return cmp.Or(t, other) }

// isOneOf reports whether the token is one of some shared secrets.
func (t sealedToken) isOneOf(secrets []string) bool {
	return t.text != "" && slices.ContainsFunc(secrets, func(secret string) bool { return sameSecret(secret, t.text) })
}

// credentials are all that a request says about its sender.
type credentials struct {
	token sealedToken
	local bool // the request needs no token: it came to the port for operators from this machine

	// The peer that the request acts as, if any, and the session that it names.
	room, session, peer, key string
}

// checksTokens reports whether the server wants tokens. If not, every caller may do everything.
func (s *Server) checksTokens() bool { return s.auth != nil }

// identify determines the sender of an HTTP request. A valid peer key decides, and a token beside it is ignored.
// Otherwise the token must be valid.
func (s *Server) identify(ctx context.Context, c credentials) (*principal, error) {
	id, err := s.verify(ctx, c)
	if c.peer == "" && c.key == "" {
		return &principal{id: id}, err
	}
	who, badPeer := s.identifyPeer(ctx, c, id == anybody)
	switch {
	case badPeer == nil:
		return who, nil
	case err != nil && wireError(badPeer).Code == wire.Unavailable:
		err = badPeer // the key may well be valid
	}
	return &principal{id: id, namedPeer: c.peer, badPeer: badPeer}, err
}

func (s *Server) verify(ctx context.Context, c credentials) (*token.Identity, error) {
	if s.auth == nil || c.local {
		return anybody, nil
	}
	return s.auth.Verify(ctx, c.token.text)
}

// identifyPeer checks the peer that a request acts as. trusted says that the sender needs no token.
func (s *Server) identifyPeer(ctx context.Context, c credentials, trusted bool) (*principal, error) {
	if c.peer == "" || c.key == "" {
		return nil, errHalfAPeer
	}
	p, err := s.checkPeerKey(ctx, c.room, c.session, c.peer, c.key)
	if err == nil && p.Token == nil && !trusted {
		err = joinedWithoutToken(c.peer)
	}
	if err != nil {
		return nil, err
	}
	who := &principal{peer: p, namedPeer: p.ID}
	if sess := s.node.View().Session(c.room); sess != nil {
		who.profile = sess.Profile
	}
	if s.auth == nil || p.Token == nil {
		who.id = anybody
	} else if id := (&token.Identity{Who: access.Who{User: p.User, Role: p.Token.Role}}); isBackend(id) {
		who.id = id
	}
	return who, nil
}

var errHalfAPeer = badRequest(headerPeer, "must be sent together with %s", headerPeerKey)

// identifyHello determines who sends the hello of a socket, and its caller until it has a peer. A valid token for the
// room applies from now on. Without one, only a peer can go on, with its resume key.
func (s *Server) identifyHello(ctx context.Context, c credentials, from netip.Addr) (*principal, fsm.Caller, error) {
	var by fsm.Caller
	id, err := s.verify(ctx, c)
	if err == nil {
		by, err = callerIn(c.room, id, s.shareOf(from))
	}
	if c.peer != "" && (err != nil || revokedIn(s.node.View(), id) != nil) {
		p, no := s.checkPeerKey(ctx, c.room, c.session, c.peer, c.key)
		if no != nil && wireError(no).Code == wire.Unavailable {
			return nil, by, no
		}
		if no == nil && p.Token != nil {
			by = callerAs(p, from)
			by.Kind, by.Peer = fsm.CallerServer, "" // until it is attached
			return &principal{peer: p}, by, nil
		}
	}
	return &principal{id: id}, by, err
}

// holderOf returns who a token names, and the caller that it makes in a room. It is for a token that is the subject of a
// request and not its credential. The server must check tokens.
func (s *Server) holderOf(
	ctx context.Context, t sealedToken, room string, from netip.Addr,
) (*principal, fsm.Caller, error) {
	id, err := s.auth.Verify(ctx, t.text)
	if err != nil {
		return nil, fsm.Caller{}, err
	}
	by, err := callerIn(room, id, from)
	return &principal{id: id}, by, err
}

// named returns who a token names, nil if it is not valid. That gives a caller who needs no token a name, and no right.
func (s *Server) named(ctx context.Context, t sealedToken) *principal {
	if s.auth == nil || t.text == "" {
		return nil
	}
	id, err := s.auth.Verify(ctx, t.text)
	if err != nil || id == anybody {
		return nil
	}
	return &principal{id: id}
}

// liveKitVerifier is an Authenticator that also checks LiveKit's webhooks, as *token.Verifier does.
type liveKitVerifier interface {
	VerifyLiveKit(token string, body func() ([]byte, error)) (*token.CallServer, error)
}

// callServer is the server of a call that has signed a webhook.
type callServer = token.CallServer

// identifyLiveKit checks the signature of a webhook of LiveKit. body is called only for a sender with a known key.
func (s *Server) identifyLiveKit(h http.Header, body func() ([]byte, error)) (*callServer, error) {
	verifier, ok := s.auth.(liveKitVerifier)
	if !ok {
		return nil, badRequest("path", `needs --auth jwt, and LiveKit's key with "format: livekit" in the keys file`)
	}
	return verifier.VerifyLiveKit(strings.TrimPrefix(h.Get("Authorization"), "Bearer "), body)
}

// joinedWithoutToken refuses a peer that joined while the servers wanted no tokens. It could do everything.
func joinedWithoutToken(peer string) error {
	return wire.Errorf(wire.NotFound, "the peer %s joined without a token; join again", peer).With("peer", peer)
}

// checkPeerKey returns the peer whose key is right. This node may be behind, so it refuses only after a linearizable
// read. If the request names a session that has ended, the error says so instead of "no such peer".
func (s *Server) checkPeerKey(ctx context.Context, room, session, peer, key string) (*fsm.Peer, error) {
	if sess := s.node.View().Session(room); sess != nil {
		if p := sess.Peer(peer); p != nil && sameSecret(p.Key, fsm.HashKey(key)) {
			return p, nil
		}
	}
	view, err := s.node.Read(ctx)
	if err != nil {
		return nil, err
	}
	sess, err := liveSession(view, room, session)
	if err != nil {
		return nil, err
	}
	p := sess.Peer(peer)
	if p == nil {
		return nil, wire.Errorf(wire.NotFound, "there is no peer %s in this session", peer).With("peer", peer)
	}
	if !sameSecret(p.Key, fsm.HashKey(key)) {
		return nil, wire.Errorf(wire.Forbidden, "%s is not the resume key of peer %s", headerPeerKey, peer).
			With("action", "act").With("peer", peer)
	}
	return p, nil
}

func sameSecret(want, got string) bool {
	return subtle.ConstantTimeCompare([]byte(want), []byte(got)) == 1
}
