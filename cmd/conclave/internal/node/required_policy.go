package node

import (
	"conclave/cluster"
	"conclave/cmd/conclave/internal/cli"
)

// needsPolicy reports whether the node refuses users in rooms that no policy covers.
func (o *serveOptions) needsPolicy() bool {
	return o.auth == cli.AuthTokens && (!o.development || o.files.policy != "")
}

// refusesUsers reports whether there are rooms that need a policy and have none.
func (o *serveOptions) refusesUsers(node *cluster.Node) bool {
	_, coversAll := node.View().Policy("*")
	return o.needsPolicy() && !coversAll
}

// policyAdvice says that users are refused, or is "". A node with --policy reports that with its file.
func (o *serveOptions) policyAdvice(node *cluster.Node) string {
	if o.files.policy != "" || !o.refusesUsers(node) {
		return ""
	}
	return "users are refused in rooms that no policy covers, because there is none for *: set one with conclave policy " +
		"set FILE. If that is intended, the file needs only the line roles: {}"
}

// whyNotReady returns the reasons, besides the node's own, for which load balancers should send it no clients.
func (o *serveOptions) whyNotReady() []string {
	if o.files.starting.Load() {
		return []string{"--policy and --webhooks are not applied yet"}
	}
	return nil
}
