package cluster

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"conclave/fsm"
)

// Removed returns a channel that is closed when the cluster has said that this node is no longer a member, or cannot
// become one as it is. The node should then let its clients go and end. Excluded tells which of the two it is.
func (n *Node) Removed() <-chan struct{} { return n.removedCh }

// Excluded returns, once Removed is closed, why this node cannot be a member under its name, or with its data folder (a
// *FormerMemberError or a *FolderError); nil if an operator has removed it.
func (n *Node) Excluded() error {
	select {
	case <-n.removedCh:
		return n.excluded
	default:
		return nil
	}
}

// FormerMemberError says that a recovered cluster has taken the place of this node's. The node must not go on with its
// data folder.
type FormerMemberError struct{ Cluster string }

func (e *FormerMemberError) Error() string {
	return fmt.Sprintf("the cluster that this node belonged to was recovered or restored without it, and is %s now. "+
		"If that is only a copy, stop the copy and start this node again. If it is the real successor, "+
		"rename this directory, and start the node again to join", e.Cluster)
}

// checkStillMember compares this node with the members that a leader reports. If another node has its name now, this
// node ends. If it was removed, it ends too, unless it has not caught up since its start: then it waits, because an
// operator may add it again.
func (n *Node) checkStillMember(addr string, a probeAnswer) error {
	cluster := n.clusterID()
	if slices.Contains(a.Former, string(n.self.ServerID())) || cluster != "" && slices.Contains(a.Former, cluster) {
		err := fmt.Errorf("the node at %s says that %w", addr, &FormerMemberError{a.Cluster})
		n.endMembership(err)
		return err
	}
	if !a.Certain || a.isOther(cluster) {
		return nil
	}
	var successor *memberAddress
	for i, m := range a.Members {
		switch id := raft.ServerID(m.ServerID); {
		case id == n.self.ServerID():
			return nil
		case nodeOf(id) == n.self.Node:
			successor = &a.Members[i]
		}
	}
	n.handleRemoved(successor)
	return fmt.Errorf("this node was removed, and is not a member in configuration %d: "+
		"conclave cluster join %s %s adds it again", a.Config, n.self.Node, n.cfg.PeerAddr)
}

// isOther reports whether the answering node belongs to another cluster than the one with this id.
func (a *probeAnswer) isOther(cluster string) bool {
	theirs := cmp.Or(a.Cluster, a.Logged)
	return cluster != "" && theirs != "" && theirs != cluster
}

// has reports whether the answering node knows a node as a member.
func (a *probeAnswer) has(node Identity) bool {
	return slices.ContainsFunc(a.Members, func(m memberAddress) bool { return m.ServerID == string(node.ServerID()) })
}

// clusterID returns the id of the cluster that this node belongs to, "" if it does not know it. Until the node has a
// leader, its state may lack everything, and only its log may have the id.
func (n *Node) clusterID() string {
	return cmp.Or(n.machine.View().Cluster(), n.loggedCluster)
}

// loggedCluster returns the cluster that a log names at its beginning, "" if it names none. A log without its beginning
// comes with a snapshot, which has the name.
func loggedCluster(log raft.LogStore) (string, error) {
	first, err := log.FirstIndex()
	if err != nil || first != 1 {
		return "", err
	}
	last, err := log.LastIndex()
	if err != nil {
		return "", err
	}
	for i := first; i <= min(last, maxGenesis); i++ {
		var l raft.Log
		if err := log.GetLog(i, &l); err != nil {
			return "", err
		}
		if l.Type != raft.LogCommand {
			continue
		}
		entry, err := fsm.DecodeLogEntry(l.Data)
		if err != nil {
			return "", nil // whoever applies the entry reports it
		}
		for _, c := range entry.Controls {
			if c.Kind == fsm.ControlGenesis {
				return c.Cluster, nil
			}
		}
	}
	return "", nil
}

// maxGenesis bounds the search for the entry that names the cluster. The first leader writes it before anything else.
const maxGenesis = 64

// handleRemoved is called when the leader says that this node is no member. successor is the member that has its name
// now, nil if there is none.
func (n *Node) handleRemoved(successor *memberAddress) {
	switch {
	case successor != nil && successor.Addr == n.cfg.PeerAddr:
		n.endMembership(fmt.Errorf("%s has joined with another data directory since this one was used: "+
			"start it with that directory, or rename this one", n.self.Node))
	case successor != nil:
		n.endMembership(fmt.Errorf("%s was replaced while it was silent: the member of that name is at %s now, "+
			"with another data directory; give this node another --id and an empty directory", n.self.Node, successor.Addr))
	case n.caughtUp.Load():
		n.endMembership(nil)
	}
}

// endMembership closes Removed.
func (n *Node) endMembership(why error) {
	if n.removed.CompareAndSwap(false, true) {
		n.log.Warn("this node is not a member of the cluster", "reason", why)
		n.excluded = why
		close(n.removedCh)
	}
}
