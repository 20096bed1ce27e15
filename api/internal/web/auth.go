package web

import (
	"context"
	"net/http"
	"net/url"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/fsm"
)

var ourHeaders = []string{
	protocol.HeaderSession, protocol.HeaderPeer, protocol.HeaderPeerKey, wire.HeaderFences, HeaderAudit,
}

// principalKey is the key of a request's sender in its context.
type principalKey struct{}

// Authenticate determines the sender of a request before anything else of it is read.
func (s *Front) Authenticate(c *gin.Context) {
	r := c.Request
	var shown service.Credentials
	if room := c.Param("room"); room != "" {
		shown.Room, _ = url.PathUnescape(room) // the handler refuses a malformed name
		shown.Peer, shown.Key = r.Header.Get(protocol.HeaderPeer), r.Header.Get(protocol.HeaderPeerKey)
	}
	asPeer := shown.Peer != "" || shown.Key != ""
	if !s.svc.ChecksTokens() && !asPeer {
		return
	}
	if shown.Token, shown.InProcess = service.Bearer(r.Header), InProcess(c); asPeer {
		shown.Session = r.Header.Get(protocol.HeaderSession)
	}
	who, err := s.svc.Identify(r.Context(), shown)
	if err != nil {
		c.Abort()
		s.RefuseEvents(c, err) // an ordinary error, except for an EventSource
		return
	}
	setSender(c, who)
}

func setSender(c *gin.Context, who *service.Principal) {
	c.Request = c.Request.WithContext(context.WithValue(c.Request.Context(), principalKey{}, who))
}

// SenderOf returns who has sent a request.
func (s *Front) SenderOf(r *http.Request) *service.Principal {
	if who, ok := r.Context().Value(principalKey{}).(*service.Principal); ok {
		return who
	}
	return s.svc.Unidentified()
}

// Caller returns the caller of a request in a room. owner is the name under which one that is no peer owns locks.
func (s *Front) Caller(r *http.Request, room, owner string) (fsm.Caller, error) {
	return s.svc.CallerOf(r.Context(), s.SenderOf(r), room, owner, s.limits.ClientAddress(r))
}
