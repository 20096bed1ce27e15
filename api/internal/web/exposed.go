package web

import (
	"github.com/gin-gonic/gin"

	"conclave/client/wire"
)

// RefuseIfExposed refuses requests while Config.Exposed says so, except those that tell an operator what is wrong.
// Clients go on at another node.
func (s *Front) RefuseIfExposed(c *gin.Context) {
	switch c.FullPath() {
	case "/livez", "/readyz", "/statusz", "/v1", "/openapi.json", "/metrics", "/v1/cluster":
	case RouteConsole, RouteConsoleIndex, RouteConsoleFile, RouteCaller:
	default:
		if why := s.cfg.Exposed(); why != "" {
			c.Abort()
			s.RefuseEvents(c, wire.Errorf(wire.Unavailable, "%s", why)) // an ordinary error, except for an EventSource
		}
	}
}
