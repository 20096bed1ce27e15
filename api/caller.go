package api

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/client/wire"
)

const routeCaller = "/v1/caller"

// getCaller answers GET /v1/caller: who the caller is, and which parts of the API are open to it at this port. It needs
// no leader.
func (s *Server) getCaller(c *gin.Context, in *input) error {
	if err := in.done(); err != nil {
		return err
	}
	out := wire.Caller{Tokens: s.checksTokens(), May: []string{}}
	forOperators := !s.cfg.Admin || c.GetBool(onAdminPort)
	who := s.senderOf(c.Request) // without rights if it has the secret for monitoring
	if err := s.notRevoked(c.Request.Context(), who); err != nil {
		return err
	}
	operates := who.checkOperator() == nil
	if forOperators && (operates || s.monitors(c)) {
		out.May = append(out.May, wire.MayMonitor)
	}
	if who.isBackend() {
		out.May = append(out.May, wire.MayInspect)
	}
	if forOperators && operates {
		out.May = append(out.May, wire.MayOperate)
	}
	if shown := s.shownSender(c); shown != nil {
		user, role, expires := shown.describe()
		if out.User, out.Role = user, role; who == shown && !expires.IsZero() { // otherwise it goes on without the token
			out.ExpiresAt = formatTime(expires.UnixMilli())
		}
	}
	return answer(c, http.StatusOK, s.node.View().Rev(), marshal(out))
}
