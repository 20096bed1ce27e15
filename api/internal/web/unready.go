package web

import (
	"net/http"

	"github.com/gin-gonic/gin"
)

// CloseUnlessReady returns middleware that closes the connection after each response of a node that is not ready. A load
// balancer's health check only steers new connections, so a client that kept this one would never reach another node.
func CloseUnlessReady(ready func() bool) gin.HandlerFunc {
	return func(c *gin.Context) { c.Writer = &closingWriter{c.Writer, ready} }
}

// closingWriter decides when the status is set, because the node may have lost its leader during the request.
type closingWriter struct {
	gin.ResponseWriter
	ready func() bool
}

func (w *closingWriter) WriteHeader(status int) {
	if !w.ready() {
		w.Header().Set("Connection", "close") // over HTTP/2, net/http sends GOAWAY
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *closingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
