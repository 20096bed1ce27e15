package cluster

// RefuseWrites makes this node refuse all commands with a reason, as well as those that other nodes forward to it. ""
// ends that. Reads, backups and changes of the members go on.
func (n *Node) RefuseWrites(reason string) { n.batcher.refusal.Store(&reason) }

// whyNoWrites returns why no command may enter the log now, or "".
func (b *batcher) whyNoWrites() string {
	if reason := b.refusal.Load(); reason != nil && *reason != "" {
		return *reason
	}
	if old := b.upgrader.blockingMembers(); len(old) > 0 {
		return blockedBy(old)
	}
	return ""
}
