package api

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"

	"github.com/gin-gonic/gin"

	"conclave/access"
	"conclave/access/token"
	"conclave/client/wire"
	"conclave/fsm"
)

// adminConns is how many connections the port for operators accepts.
const adminConns = 100

// onAdminPort marks requests on the port for operators.
const onAdminPort = "admin"

// AdminHandler serves the routes for operators, and those of rooms. With Config.Admin, Handler has only the latter.
// Callers on this machine need no token.
func (s *Server) AdminHandler() http.Handler {
	g := s.engine(func(c *gin.Context) { c.Set(onAdminPort, true) })
	s.clientRoutes(g)
	s.operatorRoutes(g)
	return g
}

// AdminListener returns a listener for AdminHandler. It has connections of its own, so that operators get through when
// the clients have taken all others. It uses TLS like Listener, unless only this machine can connect.
func (s *Server) AdminListener(l net.Listener) net.Listener {
	addr, ok := l.Addr().(*net.TCPAddr)
	s.adminAddr.Store(addr)
	return &listener{l, s, s.newPlaces(operatorConns, "admin", adminConns, 100), !ok || !addr.IP.IsLoopback()}
}

// authenticateOperator checks the token of a request, unless it needs none.
func (s *Server) authenticateOperator(c *gin.Context) {
	switch {
	case s.monitors(c):
	case s.auth == nil && c.GetBool(onAdminPort) && fromOtherOrigin(c.Request):
		// There are no tokens that could tell an operator's page from the app's.
		c.Abort()
		s.fail(c, wire.Errorf(wire.Forbidden, "--cors-origin opens rooms to other pages, but not the routes for "+
			"operators at --admin").With("action", "origin"))
	default:
		s.authenticate(c)
	}
}

// onThisMachine reports whether a request came to the port for operators from this machine. It needs no token.
func onThisMachine(c *gin.Context) bool {
	return c.GetBool(onAdminPort) && overLoopback(c.Request) && whyNotLocal(c.Request) == ""
}

// proxyHeaders show that a request has passed through a reverse proxy.
var proxyHeaders = []string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip", "Via"}

// whyNotLocal says why a request over loopback may be somebody else's than this machine's operator, or "". A browser
// sends requests on behalf of any page, also through an SSH tunnel, and a proxy on behalf of anybody.
func whyNotLocal(r *http.Request) string {
	for _, name := range proxyHeaders {
		if _, ok := r.Header[name]; ok {
			return "it came through a proxy (" + name + ")"
		}
	}
	if r.Host != "" && !isLoopbackName(hostname(r.Host)) {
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
	missing, ok := errors.AsType[*token.Error](err)
	if !ok || missing.Reason != token.Missing || !c.GetBool(onAdminPort) || !overLoopback(c.Request) {
		return err
	}
	return &token.Error{
		Reason: token.Missing, Message: "this request needs a token, because " + whyNotLocal(c.Request),
	}
}

// mayOperate returns an error if the caller may not manage the cluster.
func (s *Server) mayOperate(c *gin.Context) error {
	if onThisMachine(c) || s.monitors(c) {
		return nil
	}
	ctx, id := c.Request.Context(), s.identity(c.Request)
	if err := isOperator(id); err != nil || id == anybody {
		return err
	}
	// A node that has just started does not know the revocations yet.
	if _, behind := s.node.Stale(); behind != nil && !worksWithoutLeader[c.FullPath()] {
		if _, err := s.node.Read(ctx); err != nil {
			return err
		}
	}
	return s.notRevoked(ctx, id)
}

// worksWithoutLeader has the routes with which an operator finds out why a node has no leader.
var worksWithoutLeader = map[string]bool{
	"/metrics": true, "/v1/cluster": true, "/v1/cluster/top": true, routeCharts: true, "/v1/log-level": true,
	"/debug/pprof/:name": true, "/v1/cluster/members/:id/debug": true, "/v1/policy/default": true,
	"/v1/policy/check": true,
}

// isOperator returns an error for callers that are no operators.
func isOperator(id *token.Identity) error {
	if id != anybody && (id == nil || id.Who.Role != access.Operator) {
		return wire.Errorf(wire.Forbidden, "only operators may do this").With("action", access.Operator)
	}
	return nil
}

// notRevoked returns an error if a token was revoked. It is for requests that the state machine does not decide. This
// node may not know yet that a revocation was lifted, so it refuses only after a linearizable read.
func (s *Server) notRevoked(ctx context.Context, id *token.Identity) error {
	if revokedIn(s.node.View(), id) == nil {
		return nil
	}
	v, err := s.node.Read(ctx)
	if err != nil {
		return err
	}
	return revokedIn(v, id)
}

// revokedIn returns an error if a token is revoked as of a view.
func revokedIn(v *fsm.View, id *token.Identity) error {
	by := callerWith(id, netip.Addr{})
	if _, no := v.Rights("", &by); no != nil {
		return no
	}
	return nil
}
