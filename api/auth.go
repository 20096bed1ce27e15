package api

import (
	"context"
	"net/http"
	"net/url"

	"github.com/gin-gonic/gin"

	"conclave/fsm"
)

// Conclave-Peer and Conclave-Peer-Key identify a peer without a socket. Conclave-Session names the session that a
// request is meant for.
const (
	headerPeer    = "Conclave-Peer"
	headerPeerKey = "Conclave-Peer-Key"
	headerSession = "Conclave-Session"
)

var ourHeaders = []string{headerSession, headerPeer, headerPeerKey, headerAudit}

// principalKey is the key of a request's sender in its context.
type principalKey struct{}

// authenticate determines the sender of a request before anything else of it is read.
func (s *Server) authenticate(c *gin.Context) {
	r := c.Request
	var shown credentials
	if room := c.Param("room"); room != "" {
		shown.peer, shown.key = r.Header.Get(headerPeer), r.Header.Get(headerPeerKey)
	}
	asPeer := shown.peer != "" || shown.key != ""
	if !s.checksTokens() && !asPeer {
		return
	}
	if shown.token, shown.local = bearer(r.Header), onThisMachine(c); asPeer {
		shown.room, _ = url.PathUnescape(c.Param("room")) // the handler refuses a malformed name
		shown.session = r.Header.Get(headerSession)
	}
	who, err := s.identify(r.Context(), shown)
	if err != nil {
		c.Abort()
		s.refuseEvents(c, explainAdminToken(c, err)) // an ordinary error, except for an EventSource
		return
	}
	c.Request = r.WithContext(context.WithValue(r.Context(), principalKey{}, who))
}

// senderOf returns who has sent a request.
func (s *Server) senderOf(r *http.Request) *principal {
	if who, ok := r.Context().Value(principalKey{}).(*principal); ok {
		return who
	}
	return s.unidentified()
}

// caller returns the caller of a request in a room. owner is the name under which one that is no peer owns locks.
func (s *Server) caller(r *http.Request, room, owner string) (fsm.Caller, error) {
	return s.callerOf(r.Context(), s.senderOf(r), room, owner, s.clientAddress(r))
}

// shownSender returns who the token of a request says that the caller is, nil without a valid one. A caller on this
// machine needs no token at the port for operators. If it shows one, that gives it a name, and changes no right.
func (s *Server) shownSender(c *gin.Context) *principal {
	switch who := s.senderOf(c.Request); {
	case who.hasToken():
		return who
	case who.isBackend():
		return s.named(c.Request.Context(), bearer(c.Request.Header))
	}
	return nil
}
