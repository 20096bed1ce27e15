package web

import (
	"context"
	"net/http"

	"github.com/gin-gonic/gin"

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

// inProcessKey marks the context of a connection that the node has made to itself, without a network.
type inProcessKey struct{}

// MarkInProcess returns the context for a connection of the node's own client.
func MarkInProcess(ctx context.Context) context.Context {
	return context.WithValue(ctx, inProcessKey{}, true)
}

// InProcess reports whether a request came from the node's own client. No other request is exempt from tokens.
func InProcess(c *gin.Context) bool { return c.Request.Context().Value(inProcessKey{}) != nil }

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

// MayOperate returns an error if the caller may not manage the cluster.
func (s *Front) MayOperate(c *gin.Context) error {
	if InProcess(c) || s.Monitors(c) {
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
