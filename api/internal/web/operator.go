package web

import (
	"context"
	"net"
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
)

// OnAdminPort marks requests on the port for operators.
const OnAdminPort = "admin"

// AuthenticateOperator checks the token of a request, unless it needs none.
func (s *Front) AuthenticateOperator(c *gin.Context) {
	switch {
	case s.Monitors(c):
	case !s.svc.ChecksTokens() && c.GetBool(OnAdminPort) && fromOtherOrigin(c.Request):
		// There are no tokens that could tell an operator's page from the app's.
		c.Abort()
		s.Fail(c, wire.Errorf(wire.Forbidden, "--cors-origin opens rooms to other pages, but not the routes for "+
			"operators at --admin").With("action", "origin"))
	default:
		s.Authenticate(c)
	}
}

// OnThisMachine reports whether a request came to the port for operators from this machine. It needs no token.
func OnThisMachine(c *gin.Context) bool {
	return c.GetBool(OnAdminPort) && overLoopback(c.Request) && whyNotLocal(c.Request) == ""
}

// proxyHeaders show that a request has passed through a reverse proxy.
var proxyHeaders = []string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip", "Via"}

// proxyHeaderKey marks the context of a connection that began with a PROXY protocol header.
type proxyHeaderKey struct{}

// NoteProxyHeader returns the context for a connection. If it began with a PROXY header, its requests are never local.
func NoteProxyHeader(ctx context.Context, conn net.Conn) context.Context {
	if c, ok := conn.(interface{ HadProxyHeader() bool }); ok && c.HadProxyHeader() {
		return context.WithValue(ctx, proxyHeaderKey{}, true)
	}
	if wrapper, ok := conn.(interface{ NetConn() net.Conn }); ok {
		return NoteProxyHeader(ctx, wrapper.NetConn())
	}
	return ctx
}

// whyNotLocal says why a request over loopback may be somebody else's than this machine's operator, or "". A browser
// sends requests on behalf of any page, also through an SSH tunnel, and a proxy on behalf of anybody.
func whyNotLocal(r *http.Request) string {
	if r.Context().Value(proxyHeaderKey{}) != nil {
		return "it came through a proxy (PROXY protocol)"
	}
	for _, name := range proxyHeaders {
		if _, ok := r.Header[name]; ok {
			return "it came through a proxy (" + name + ")"
		}
	}
	if r.Host != "" && !isLoopbackName(Hostname(r.Host)) {
		return "its Host is not localhost or a loopback address"
	}
	if origin := r.Header.Get("Origin"); origin != "" && !isOwnOrigin(origin, r) {
		return "it came from a page of another origin"
	}
	return ""
}

// isOwnOrigin reports whether an origin is that of the pages which the request's port serves.
func isOwnOrigin(origin string, r *http.Request) bool {
	return origin == "http://"+r.Host || origin == "https://"+r.Host
}

// fromOtherOrigin reports whether a page of another origin has sent a request. A proxy may have replaced Host; then
// only the browser's Sec-Fetch-Site tells.
func fromOtherOrigin(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	return origin != "" && !isOwnOrigin(origin, r) && r.Header.Get("Sec-Fetch-Site") != "same-origin"
}

// explainAdminToken adds to the refusal of a missing token why this request needs one, although others to the same
// address do not.
func explainAdminToken(c *gin.Context, err error) error {
	if protocol.WireError(err).Details["reason"] != "missing" || !c.GetBool(OnAdminPort) || !overLoopback(c.Request) {
		return err
	}
	return wire.Errorf(wire.Unauthenticated, "this request needs a token, because %s", whyNotLocal(c.Request)).
		With("reason", "missing")
}

// MayOperate returns an error if the caller may not manage the cluster.
func (s *Front) MayOperate(c *gin.Context) error {
	if OnThisMachine(c) || s.Monitors(c) {
		return nil
	}
	ctx, who := c.Request.Context(), s.SenderOf(c.Request)
	if err := who.CheckOperator(); err != nil || !who.HasToken() {
		return err
	}
	// A node that has just started does not know the revocations yet.
	if _, behind := s.node.Stale(); behind != nil && !worksWithoutLeader[c.FullPath()] {
		if _, err := s.node.Read(ctx); err != nil {
			return err
		}
	}
	return s.svc.NotRevoked(ctx, who)
}

// worksWithoutLeader has the routes with which an operator finds out why a node has no leader.
var worksWithoutLeader = map[string]bool{
	"/metrics": true, "/v1/cluster": true, "/v1/cluster/top": true, RouteCharts: true, "/v1/log-level": true,
	"/debug/pprof/:name": true, "/v1/cluster/members/:id/debug": true, "/v1/policy/default": true,
	"/v1/policy/check": true,
}
