package rooms

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/sdk/built"
)

// clientJSTag depends on the content only, so that all nodes of one version have the same.
var clientJSTag = sync.OnceValue(func() string {
	return fmt.Sprintf(`"%.16x"`, sha256.Sum256([]byte(built.Client)))
})

// GetClientJS answers GET /sdk/client.js. It ignores the query, since pages and their tools add one such as ?v=2.
func (s *Handlers) GetClientJS(c *gin.Context, _ *web.Input) error {
	if s.cfg.NoClientJS {
		return wire.Errorf(wire.NotFound, "this node does not hand out its client: it was started with --no-sdk")
	}
	c.Header("Access-Control-Allow-Origin", "*")
	c.Header("Cache-Control", "no-cache") // browsers ask each time, so that the client changes with the servers
	c.Header("ETag", clientJSTag())
	// The header may have several tags, and a proxy that compresses makes them weak.
	if known := c.GetHeader("If-None-Match"); known == "*" || strings.Contains(known, clientJSTag()) {
		c.Status(http.StatusNotModified)
		return nil
	}
	c.DataFromReader(http.StatusOK, int64(len(built.Client)), "text/javascript; charset=utf-8",
		strings.NewReader(built.Client), nil)
	return nil
}
