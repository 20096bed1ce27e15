package web

import (
	"net/http"
	"strconv"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/cluster"
)

// CountRequest counts a request by the pattern of its route, not by its path.
func (s *Front) CountRequest(c *gin.Context) {
	start := time.Now()
	c.Next()
	route := c.FullPath()
	if route == "" {
		route = "none"
	}
	method := c.Request.Method
	if !knownMethod(method) {
		method = "other"
	}
	s.metrics.Requests.WithLabelValues(method, route, strconv.Itoa(countedStatus(c))).Inc()
	if route != RouteSocket && route != RouteEvents && route != RoutePrefixEvents {
		s.metrics.Seconds.WithLabelValues(method, route).Observe(time.Since(start).Seconds())
	}
}

// clientGone marks the context of a request that has failed because its client has hung up.
const clientGone = "clientGone"

// countedStatus returns the status for metrics and traces. A client that hangs up is no fault of the server, so it gets
// 499, as in nginx.
func countedStatus(c *gin.Context) int {
	status := c.Writer.Status()
	if status == http.StatusGatewayTimeout && c.GetBool(clientGone) {
		return 499
	}
	return status
}

// knownMethod bounds the values of a label: clients may send any word as a method.
func knownMethod(m string) bool {
	switch m {
	case "GET", "HEAD", "PUT", "POST", "PATCH", "DELETE", "OPTIONS":
		return true
	}
	return false
}

// TraceRequest makes a span of each request over HTTP that may write.
func (s *Front) TraceRequest(c *gin.Context) {
	if s.cfg.Tracer == nil || c.FullPath() == "" || !(&Input{c: c}).writes() {
		return
	}
	span, end := s.cfg.Tracer.Start(c.Request.Header, c.Request.Method+" "+c.FullPath(), c.Param("room"))
	defer func() { end(countedStatus(c)) }()
	c.Request = c.Request.WithContext(cluster.WithSpan(c.Request.Context(), span))
	c.Next()
}
