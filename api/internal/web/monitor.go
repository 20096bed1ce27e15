package web

import (
	"github.com/gin-gonic/gin"

	"conclave/api/internal/service"
)

// Monitors reports whether a request has a secret for monitoring, and asks for what that opens. These routes only read.
// On all others the secret is a token that is not valid.
func (s *Front) Monitors(c *gin.Context) bool {
	switch c.FullPath() {
	case "/metrics", "/readyz", "/statusz", "/v1/cluster", RouteCharts, RouteCaller:
		return service.Bearer(c.Request.Header).IsOneOf(s.cfg.MonitorSecrets)
	}
	return false
}
