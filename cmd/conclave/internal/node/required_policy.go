package node

import (
	"strings"

	"conclave/cluster"
	"conclave/cmd/conclave/internal/cli"
	"conclave/fsm"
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

// whyUpgradeStops returns why the node must not take clients from the other members, or "". Releases with rules up to 11
// give the built-in roles to the users whom this node refuses.
func (o *serveOptions) whyUpgradeStops(node *cluster.Node) string {
	if !o.refusesUsers(node) {
		return ""
	}
	old := node.MembersWithout(fsm.TwelfthRules)
	if len(old) == 0 {
		return ""
	}
	return "the cluster has no policy for *, so this node would refuse users whom 0.15.0 or earlier still admits on " +
		strings.Join(old, ", ") + ". Before you upgrade another node, run conclave policy set FILE " +
		"(docs/policies.md). If only backends connect, the file needs only the line roles: {}"
}

// whyNotReady returns the reasons, besides the node's own, for which load balancers should send it no clients.
func (o *serveOptions) whyNotReady(node *cluster.Node) []string {
	if o.files.starting.Load() {
		return []string{"--policy and --webhooks are not applied yet"}
	}
	if why := o.whyUpgradeStops(node); why != "" {
		return []string{why}
	}
	return nil
}
