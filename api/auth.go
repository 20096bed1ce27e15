package api

import (
	"cmp"
	"context"
	"crypto/subtle"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/gin-gonic/gin"

	"conclave/access"
	"conclave/access/token"
	"conclave/client/wire"
	"conclave/fsm"
)

// Authenticator checks tokens. *token.Verifier is one. Its errors are *token.Error.
type Authenticator interface {
	Verify(ctx context.Context, text string) (*token.Identity, error)
}

// anybody is the identity of all callers of a server without an Authenticator, and of those on this machine at the port
// for operators. They may do everything.
var anybody = &token.Identity{}

// principal is the sender of a request. It is determined once, by authenticate, and nothing else reads credentials.
type principal struct {
	// id is who the token names. If a peer's key has decided, id comes from that peer and never from a token beside the
	// key: it is nil unless the peer is a backend.
	id *token.Identity
	// peer is the peer whose valid key the request has, and profile is the profile of its session.
	peer    *fsm.Peer
	profile string
	// badPeer says why the request's peer headers were not accepted. It is reported after the form of the request.
	badPeer error
}

// principalKey is the key of a request's *principal in its context.
type principalKey struct{}

// authenticate determines the sender of a request before anything else of it is read. A valid peer key decides, and a
// token beside it is ignored. Otherwise the token must be valid.
func (s *Server) authenticate(c *gin.Context) {
	r := c.Request
	asPeer := c.Param("room") != "" && (r.Header.Get(headerPeer) != "" || r.Header.Get(headerPeerKey) != "")
	if s.auth == nil && !asPeer {
		return
	}
	who, err := &principal{id: anybody}, error(nil)
	if s.auth != nil && !onThisMachine(c) {
		who.id, err = s.auth.Verify(r.Context(), bearer(r))
	}
	if asPeer {
		if p, bad := s.authenticatePeer(c, who.id == anybody); bad == nil {
			who, err = p, nil
		} else if who.badPeer = bad; err != nil && wireError(bad).Code == wire.Unavailable {
			err = bad // the key may well be valid
		}
	}
	if err != nil {
		c.Abort()
		s.refuseEvents(c, explainAdminToken(c, err)) // an ordinary error, except for an EventSource
		return
	}
	c.Request = r.WithContext(context.WithValue(r.Context(), principalKey{}, who))
}

// authenticatePeer checks the peer headers of a request in a room. trusted says that the sender needs no token.
func (s *Server) authenticatePeer(c *gin.Context, trusted bool) (*principal, error) {
	h := c.Request.Header
	peer, key := h.Get(headerPeer), h.Get(headerPeerKey)
	if peer == "" || key == "" {
		return nil, errHalfAPeer
	}
	room, _ := url.PathUnescape(c.Param("room")) // the handler refuses a malformed name
	p, err := s.checkPeerKey(c.Request.Context(), room, h.Get(headerSession), peer, key)
	if err == nil && p.Token == nil && !trusted {
		err = joinedWithoutToken(peer)
	}
	if err != nil {
		return nil, err
	}
	who := &principal{peer: p}
	if sess := s.node.View().Session(room); sess != nil {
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

// The senders of requests for which authenticate has stored none.
var (
	unrestricted = &principal{id: anybody} // on a server without tokens
	anonymous    = &principal{}            // on public routes, and with the secret for monitoring
)

func (s *Server) principal(r *http.Request) *principal {
	if who, ok := r.Context().Value(principalKey{}).(*principal); ok {
		return who
	}
	if s.auth == nil {
		return unrestricted
	}
	return anonymous
}

// identity returns who sent a request, nil if that is a peer of an app's user.
func (s *Server) identity(r *http.Request) *token.Identity { return s.principal(r).id }

// callerIn returns the caller that has a token, for requests in a room. The token must be for that room. from is the
// client's address.
func callerIn(room string, id *token.Identity, from netip.Addr) (fsm.Caller, error) {
	if id != anybody && (id == nil || !id.Covers(room)) {
		return fsm.Caller{}, wire.Errorf(wire.Forbidden, "the token is not for this room").With("action", "room")
	}
	return callerWith(id, from), nil
}

// callerWith returns the caller that has a token.
func callerWith(id *token.Identity, from netip.Addr) fsm.Caller {
	if id == anybody {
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

// shareOf returns the address for whose shares of the cluster a caller without a token counts: its own, or none if one
// address may use everything.
func (s *Server) shareOf(addr netip.Addr) netip.Addr {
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

// isBackend reports whether a caller is not an app's user: everybody on a server without tokens, and the roles server
// and operator otherwise.
func isBackend(id *token.Identity) bool {
	return id == anybody || id != nil && (id.Who.Role == access.Server || id.Who.Role == access.Operator)
}

// bearer is the token of a request, "" if it has none.
func bearer(r *http.Request) string {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "bearer") {
		return ""
	}
	return strings.TrimSpace(token)
}

// Conclave-Peer and Conclave-Peer-Key identify a peer without a socket. Conclave-Session names the session that a
// request is meant for.
const (
	headerPeer    = "Conclave-Peer"
	headerPeerKey = "Conclave-Peer-Key"
	headerSession = "Conclave-Session"
)

var ourHeaders = []string{headerSession, headerPeer, headerPeerKey, headerAudit}

// caller returns the caller of a request in a room: a peer if it has sent its key, otherwise the sender of the token.
// owner is the name under which the latter owns locks.
func (s *Server) caller(r *http.Request, room, owner string) (fsm.Caller, error) {
	who, from := s.principal(r), s.shareOf(s.clientAddress(r))
	switch peer := r.Header.Get(headerPeer); {
	case who.badPeer == error(errHalfAPeer):
		return fsm.Caller{}, errHalfAPeer
	case peer != "" && owner != "" && owner != peer:
		return fsm.Caller{}, badRequest("owner", "a peer always owns its locks itself; leave owner out")
	case who.peer != nil:
		return callerAs(who.peer, from), nil
	}
	by, err := callerIn(room, who.id, from)
	by.Owner = owner
	switch {
	case who.badPeer == nil:
		return by, err
	case wireError(who.badPeer).Code == wire.Unavailable:
		return by, who.badPeer
	case err == nil:
		err = s.allowed(r.Context(), room, &by, hasRights)
	}
	return by, cmp.Or(err, who.badPeer) // only a caller with rights learns whether the room has a session
}

// joinedWithoutToken refuses a peer that joined while the servers wanted no tokens. It could do everything.
func joinedWithoutToken(peer string) error {
	return wire.Errorf(wire.NotFound, "the peer %s joined without a token; join again", peer).With("peer", peer)
}

// callerAs returns a peer as a caller. What it may do is up to the state, so it has no Token.
func callerAs(p *fsm.Peer, from netip.Addr) fsm.Caller {
	by := fsm.Caller{Kind: fsm.CallerPeer, Peer: p.ID, User: p.User, Address: p.Address}
	if p.Token == nil {
		by.Address = addressName(from)
	}
	return by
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
