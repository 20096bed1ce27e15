package api

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/access/token"
	"conclave/client/wire"
)

const routeCaller = "/v1/caller"

// getCaller answers GET /v1/caller: who the caller is, and which parts of the API are open to it at this port. It needs
// no leader.
func (s *Server) getCaller(c *gin.Context, in *input) error {
	if err := in.done(); err != nil {
		return err
	}
	out := wire.Caller{Tokens: s.auth != nil, May: []string{}}
	forOperators := !s.cfg.Admin || c.GetBool(onAdminPort)
	id := s.identity(c.Request) // nil with the secret for monitoring
	if id != nil {
		if err := s.notRevoked(c.Request.Context(), id); err != nil {
			return err
		}
	}
	operates := isOperator(id) == nil
	if forOperators && (operates || s.monitors(c)) {
		out.May = append(out.May, wire.MayMonitor)
	}
	if isBackend(id) {
		out.May = append(out.May, wire.MayInspect)
	}
	if forOperators && operates {
		out.May = append(out.May, wire.MayOperate)
	}
	if shown := s.shownIdentity(c); shown != nil {
		out.User, out.Role = shown.Who.User, shown.Who.Role
		if id == shown && !id.Expires.IsZero() { // otherwise the caller goes on without the token
			out.ExpiresAt = formatTime(id.Expires.UnixMilli())
		}
	}
	return answer(c, http.StatusOK, s.node.View().Rev(), marshal(out))
}

// shownIdentity returns who the token of a request says that the caller is, nil without a valid one. A caller on this
// machine needs no token at the port for operators. If it shows one, that gives it a name, and changes no right.
func (s *Server) shownIdentity(c *gin.Context) *token.Identity {
	id := s.identity(c.Request)
	if id != anybody {
		return id
	}
	if text := bearer(c.Request); s.auth != nil && text != "" {
		if id, err := s.auth.Verify(c.Request.Context(), text); err == nil && id != anybody {
			return id
		}
	}
	return nil
}
