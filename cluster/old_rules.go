package cluster

import (
	"fmt"
	"strings"

	"conclave/fsm"
)

// Rules before fsm.OldestWritableRules only replay the log. A cluster that has them, after an old directory or backup
// was opened, takes no writes. It begins the oldest writable rules as soon as all members know them. It goes no
// further, so that it can still be rolled back to the last release.

// oldestWritable returns the oldest rules under which this node sends commands to the log.
func (up *upgrader) oldestWritable() int { return min(fsm.OldestWritableRules, up.cfg.Rules) }

// takesWrites reports whether commands may enter the log. Rules never go back, so the result stays true.
func (up *upgrader) takesWrites() bool { return up.machine.View().Rules() >= up.oldestWritable() }

// blockingMembers returns the members because of which the cluster takes no writes. A member counts until its
// registration says otherwise, also this node.
func (up *upgrader) blockingMembers() []string {
	if up.takesWrites() || !up.progress.caughtUp.Load() {
		return nil
	}
	_, old := up.upgradedMembers(up.oldestWritable())
	return old
}

func blockedBy(old []string) string {
	return fmt.Sprintf("the cluster takes no writes, because %s last ran a version before 0.18.0: upgrade each such "+
		"member, or run conclave cluster remove NAME", strings.Join(old, ", "))
}

// leaveOldRules runs until the cluster takes writes. Every node asks the leader, because one of the last release would
// otherwise wait for a day.
func (n *Node) leaveOldRules() {
	up := n.upgrader
	for !up.takesWrites() && n.env.sleep(n.env.timeout/10) {
		if up.takesWrites() || !n.progress.caughtUp.Load() || len(up.blockingMembers()) > 0 {
			continue
		}
		request := memberRequest{Op: memberFinishUpgrade, Rules: up.oldestWritable()}
		if err := n.changeMembers(n.env.ctx, request); err == nil {
			n.env.log.Info("the cluster has left rules that are too old for writes", "rules", request.Rules)
			return
		}
	}
}
