package web

import (
	"net"
	"net/http"
	"net/url"
	"slices"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
)

// The methods and headers that pages of other origins may use (docs/api.md, "CORS and allowed origins").
const (
	corsMethods = "GET, HEAD, PUT, POST, PATCH, DELETE"
	corsHeaders = "Authorization, Content-Type, Idempotency-Key, If-Match, If-None-Match, Last-Event-ID, " +
		protocol.HeaderSession + ", " + protocol.HeaderPeer + ", " + protocol.HeaderPeerKey + ", " + HeaderAudit +
		", " + headerFloor + ", " + wire.HeaderFences
	corsExposed = "ETag, Conclave-Rev, Retry-After, " + protocol.HeaderSession
	corsMaxAge  = "7200" // seconds; browsers keep it no longer
)

// CORS answers preflight requests, and sets the headers that let pages read answers and errors. It refuses
// requests from foreign origins: a page can send some requests without a preflight, and on loopback no
// token protects the server. Sockets pass here and are closed with a code instead, since browsers hide
// HTTP errors of an upgrade.
func (s *Front) CORS(c *gin.Context) {
	h := c.Writer.Header()
	h.Add("Vary", "Origin") // also without one: a cache must not give that answer to a page
	origin := c.GetHeader("Origin")
	if origin == "" || c.FullPath() == RouteClientJS {
		return
	}
	if !s.OriginAllowed(c.Request) {
		if c.FullPath() != RouteSocket {
			c.Abort()
			advice := "start it with --cors-origin to allow them"
			if origin == "null" {
				advice = "serve a page from file:// over HTTP, for example with conclave dev --static DIRECTORY"
			}
			s.Fail(c, wire.Errorf(wire.Forbidden, "pages of the origin %q may not call this server; %s", origin, advice).
				With("action", "origin"))
		}
		return
	}
	h.Set("Access-Control-Allow-Origin", origin)
	h.Set("Access-Control-Expose-Headers", corsExposed)
	if c.Request.Method == http.MethodOptions && c.GetHeader("Access-Control-Request-Method") != "" {
		h.Set("Access-Control-Allow-Methods", corsMethods)
		h.Set("Access-Control-Allow-Headers", corsHeaders)
		h.Set("Access-Control-Max-Age", corsMaxAge)
		c.AbortWithStatus(http.StatusNoContent)
	}
}

// OriginAllowed reports whether a page of the request's origin may call. Clients other than browsers send
// no origin and may always call.
func (s *Front) OriginAllowed(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	if origin == "" || slices.Contains(s.cfg.Origins, "*") || hasOrigin(s.cfg.Origins, origin) {
		return true
	}
	// The origin "null" (a sandboxed frame, a local file) has no host and is never allowed.
	u, err := url.Parse(origin)
	if err != nil || u.Host == "" {
		return false
	}
	if u.Host == r.Host {
		return true
	}
	ip := net.ParseIP(u.Hostname())
	if s.cfg.Dev && ip != nil && overLoopback(r) && Hostname(u.Host) == Hostname(r.Host) {
		return true // localhost as an emulator or a phone names it; CheckHost knows this address
	}
	return s.cfg.Dev && (u.Hostname() == "localhost" || ip != nil && ip.IsLoopback())
}
