package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
)

// A twin is a second process with a member's identity, started from a clone of its disk. If both took part, one could
// acknowledge a write and the other vote without it. So the process at the member's address stays the member for as
// long as it responds, and the twin stops. Both the twin and the leader check that, since only one of them may reach
// the original. The twin never starts again, because its log lacks what the original has acknowledged since.

// twinRefusal begins the reason why a twin is refused. Nodes recognise it, so the text never changes.
const twinRefusal = "this data directory is a clone: "

func twinReason(name, addr string) string {
	return fmt.Sprintf("%s%s still runs at %s with the same identity. "+
		"To add a node, start it with an empty data directory and another --id. "+
		"To move %[2]s, stop it before you copy its directory", twinRefusal, name, addr)
}

// refuseTwin returns a refusal if a member cannot have moved to addr, because it still runs at its old address.
func (l *leadership) refuseTwin(s raft.Server, addr string) error {
	old := string(s.Address)
	if addr == old || s.ID == l.n.self.ServerID() && addr == l.n.cfg.PeerAddr {
		return nil
	}
	var a probeAnswer
	who, data, err := l.n.probe(l.ctx, old)
	// One process may respond at both addresses. Then it advertises the new one.
	if err == nil && who.ServerID() == s.ID && decode(data, &a) == nil && a.Addr != "" && a.Addr != addr {
		return nameRefusal(reasonTaken, "%s", twinReason(who.Node, old))
	}
	if v := l.health.of(s.ID); v.Responds() && v.Report.Addr == old {
		return nameRefusal(reasonSilent, "%s may still run at %s: try again", nodeOf(s.ID), old)
	}
	return nil
}

// ruleOutOriginal looks for an original when the node starts. Until then the node asks for no votes: the others cannot
// tell two candidates with one identity apart, and would elect both.
func (n *Node) ruleOutOriginal() {
	defer n.unique.Store(true)
	self, member := n.member(n.self.ServerID())
	switch addr := string(self.Address); {
	case !member:
	case addr == n.cfg.PeerAddr: // the node usually reaches itself; if it cannot, that must not delay an election
		ctx, cancel := context.WithTimeout(n.ctx, n.timeout)
		defer cancel()
		n.lookForOriginal(ctx, addr)
	case !n.lookForOriginal(n.ctx, addr):
		n.lookForOriginal(n.ctx, addr)
	}
}

// lookForOriginal stops this node if it is the twin of the process at addr. It reports whether any node has responded.
func (n *Node) lookForOriginal(ctx context.Context, addr string) (responded bool) {
	ctx, cancel := context.WithTimeout(ctx, 2*n.timeout)
	defer cancel()
	var a probeAnswer
	who, data, err := n.channel.Dial(ctx, addr, methodProbe, encode(struct{}{}))
	if err != nil || who != n.self || decode(data, &a) != nil {
		return err == nil
	}
	another := a.Addr != n.cfg.PeerAddr || addr == a.Addr && a.Process != 0 && a.Process != n.process
	// The newer of their configurations decides, so the two never stop each other.
	listed := slices.Contains(a.Members, memberAddress{ServerID: string(who.ServerID()), Addr: a.Addr})
	if another && listed && a.Config >= n.configIndex() {
		n.stopAsTwin(twinReason(who.Node, a.Addr))
	}
	return true
}

func (n *Node) stopAsTwin(why string) {
	err := n.stable.Set(keySecondCluster, []byte(why))
	n.endMembership(&FolderError{errors.Join(errors.New(why), err)})
}
