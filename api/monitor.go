package api

import (
	"net/http"

	"github.com/gin-gonic/gin"
)

// IsMonitor reports whether a request has one of the MonitorSecrets. They are settings and not a role, because an app's
// key could sign a role.
func (cfg *Config) IsMonitor(r *http.Request) bool {
	return bearer(r.Header).isOneOf(cfg.MonitorSecrets)
}

// monitors reports whether a request has a secret for monitoring, and asks for what that opens. These routes only read.
// On all others the secret is a token that is not valid.
func (s *Server) monitors(c *gin.Context) bool {
	switch c.FullPath() {
	case "/metrics", "/readyz", "/v1/cluster", routeCharts, routeCaller:
		return bearer(c.Request.Header).isOneOf(s.cfg.MonitorSecrets)
	}
	return false
}
