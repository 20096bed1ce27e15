package rooms

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/client/wire"
)

// GetCaller answers GET /v1/caller: who the caller is, and which parts of the API are open to it at this port. It needs
// no leader.
func (s *Handlers) GetCaller(c *gin.Context, in *web.Input) error {
	if err := in.Done(); err != nil {
		return err
	}
	out := wire.Caller{Tokens: s.svc.ChecksTokens(), May: []string{}}
	forOperators := !s.cfg.Admin || c.GetBool(web.OnAdminPort)
	who := s.front.SenderOf(c.Request) // without rights if it has the secret for monitoring
	if err := s.svc.NotRevoked(c.Request.Context(), who); err != nil {
		return err
	}
	operates := who.CheckOperator() == nil
	if forOperators && (operates || s.front.Monitors(c)) {
		out.May = append(out.May, wire.MayMonitor)
	}
	if who.IsBackend() {
		out.May = append(out.May, wire.MayInspect)
		out.Rooms = who.Patterns()
		out.NeedsPolicy, out.Profiles = s.svc.NeedsPolicy(), s.svc.ProfileLimits()
	}
	if forOperators && operates {
		out.May = append(out.May, wire.MayOperate)
	}
	if who.HasToken() {
		user, role, expires := who.Describe()
		if out.User, out.Role = user, role; !expires.IsZero() {
			out.ExpiresAt = protocol.FormatTime(expires.UnixMilli())
		}
	}
	return web.Answer(c, http.StatusOK, s.node.View().Rev(), protocol.Marshal(out))
}
