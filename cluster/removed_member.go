package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"conclave/fsm"
)

// ownMembership knows whether this node may take part in its cluster. It may not if it was removed, is a twin
// (twin.go), or has started a second cluster (second_cluster.go).
type ownMembership struct {
	*env
	machine  *fsm.Machine
	stable   raft.StableStore
	channel  Channel
	members  *memberList
	progress *progress

	loggedCluster string // see clusterID
	rival         atomic.Pointer[rivalCall]
	unique        atomic.Bool   // see ruleOutOriginal
	removed       atomic.Bool   // the cluster has said that this node is no member
	removedCh     chan struct{} // closed when removed is set; see Node.Removed
	excluded      error         // set before removedCh is closed; see Node.Excluded
}

// Removed returns a channel that is closed when the cluster has said that this node is no longer a member, or cannot
// become one as it is. The node should then let its clients go and end. Excluded tells which of the two it is.
func (n *Node) Removed() <-chan struct{} { return n.membership.removedCh }

// Excluded returns, once Removed is closed, why this node cannot be a member under its name, or with its data folder (a
// *FormerMemberError or a *FolderError); nil if an operator has removed it.
func (n *Node) Excluded() error {
	select {
	case <-n.membership.removedCh:
		return n.membership.excluded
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
func (o *ownMembership) checkStillMember(addr string, a probeAnswer) error {
	cluster := o.clusterID()
	if slices.Contains(a.Former, string(o.self.ServerID())) || cluster != "" && slices.Contains(a.Former, cluster) {
		err := fmt.Errorf("the node at %s says that %w", addr, &FormerMemberError{a.Cluster})
		o.end(err)
		return err
	}
	if !a.Certain || a.isOther(cluster) {
		return nil
	}
	var successor *memberAddress
	for i, m := range a.Members {
		switch id := raft.ServerID(m.ServerID); {
		case id == o.self.ServerID():
			return nil
		case nodeOf(id) == o.self.Node:
			successor = &a.Members[i]
		}
	}
	o.handleRemoved(successor)
	return fmt.Errorf("this node was removed, and is not a member in configuration %d: "+
		"conclave cluster join %s %s adds it again", a.Config, o.self.Node, o.cfg.PeerAddr)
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
func (o *ownMembership) clusterID() string {
	return cmp.Or(o.machine.View().Cluster(), o.loggedCluster)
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
func (o *ownMembership) handleRemoved(successor *memberAddress) {
	switch {
	case successor != nil && successor.Addr == o.cfg.PeerAddr:
		o.end(fmt.Errorf("%s has joined with another data directory since this one was used: "+
			"start it with that directory, or rename this one", o.self.Node))
	case successor != nil:
		o.end(fmt.Errorf("%s was replaced while it was silent: the member of that name is at %s now, "+
			"with another data directory; give this node another --id and an empty directory", o.self.Node, successor.Addr))
	case o.progress.caughtUp.Load():
		o.end(nil)
	}
}

// end closes Removed.
func (o *ownMembership) end(why error) {
	if o.removed.CompareAndSwap(false, true) {
		o.log.Warn("this node is not a member of the cluster", "reason", why)
		o.excluded = why
		close(o.removedCh)
	}
}
