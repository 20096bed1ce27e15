package node

import (
	"context"
	"time"

	"conclave/cluster"
	"conclave/cmd/conclave/internal/cli"
	"conclave/fsm"
)

// needsPolicy reports whether the node refuses users in rooms that no policy covers.
func (o *serveOptions) needsPolicy() bool {
	return o.auth == cli.AuthTokens && (!o.development || o.files.policy != "")
}

// checkLockOut stops the upgrade of a cluster whose users have no policy. Releases with rules up to 11 gave them the
// built-in roles, and this node would refuse them. It decides by the cluster's present state, so that it sees a policy
// that was set while it was down.
func (o *fileOptions) checkLockOut(ctx context.Context, node *cluster.Node, refusal chan<- error) {
	for ; o.mayLockOut.Load() && ctx.Err() == nil; sleep(ctx, 20*time.Millisecond) {
		view, err := node.Stale()
		switch {
		case err != nil:
		case view.Rules() > fsm.EleventhRules || len(view.Policies()) > 0:
			o.mayLockOut.Store(false)
		default:
			refusal <- cli.Usagef("the cluster checks tokens and has no policy, so this version would refuse all users. " +
				"Write a policy (docs/policies.md), and start this node with --policy FILE, or first run conclave " +
				"policy set FILE against another node. If only backends connect, the file needs only the line roles: {}")
			return
		}
	}
}
