package api

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/web"
)

// manualRoutes adds the manual, if the node serves it. It is public, so its pages count towards the caller's read rate.
func (s *Server) manualRoutes(g *gin.Engine) {
	if s.cfg.Manual == nil {
		return
	}
	manual := http.StripPrefix("/docs", s.cfg.Manual)
	s.front.Read(g, "/docs", func(c *gin.Context, _ *web.Input) error {
		c.Header("Location", "docs/") // relative, so that it works below the prefix of a proxy
		c.Status(http.StatusFound)
		return nil
	})
	s.front.Read(g, "/docs/*page", func(c *gin.Context, _ *web.Input) error {
		manual.ServeHTTP(c.Writer, c.Request)
		return nil
	})
}
