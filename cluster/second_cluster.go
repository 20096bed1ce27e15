package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// A node that bootstraps or restores a cluster alone asks nobody, so it cannot know that its name and address are those
// of a member of a running cluster. Clients would then reach two clusters, and each would grant the same locks.
//
// So a leader calls the address of each member that is silent, and says who its members are. It does so only after a
// majority has confirmed that it leads: members with old data directories that have no majority stop nobody.
//
//   - A node that is the only voter of another cluster stops, and does not start with its data directory again.
//   - A node that was recovered goes on, because an operator has declared the former members lost. So does one that has
//     other voters. Only an operator can choose between such clusters, so the node warns: see Node.SplitBrain.
//   - An empty node can listen for such a call before it bootstraps, and join instead: see Asker.Listen.

// keySecondCluster holds, in the stable store, why the node has stopped for another cluster, or as a twin.
var keySecondCluster = []byte("conclave.second-cluster")

// calls reports whether this is the call of a confirmed leader for another node, the one with that name.
func (a *probeAnswer) calls(leader Identity, node string) bool {
	return a.Certain && a.has(leader) && leader.Node != node &&
		slices.ContainsFunc(a.Members, func(m memberAddress) bool { return nodeOf(raft.ServerID(m.ServerID)) == node })
}

// serveCall stops this node if it is a second cluster under the name of one of the caller's members.
func (o *ownMembership) serveCall(from Identity, a probeAnswer) error {
	own := o.clusterID()
	otherVoter := func(s raft.Server) bool { return s.Suffrage == raft.Voter && s.ID != o.self.ServerID() }
	isMember := func(former string) bool { return strings.Contains(former, ".") } // only Recover lists server ids
	if !a.calls(from, o.self.Node) || !a.isOther(own) || a.has(o.self) || o.removed.Load() {
		return nil
	}
	if slices.ContainsFunc(o.members.configuration().Servers, otherVoter) ||
		slices.ContainsFunc(o.machine.View().Former(), isMember) {
		o.rival.Store(&rivalCall{cluster: a.Cluster, leader: from.Node, addr: a.Addr, at: time.Now()})
		return nil
	}
	why := fmt.Sprintf("this node has started a second cluster (%s), but %s is a member of the cluster %s, which has "+
		"a majority and is led by %s at %s. The data directory is unchanged. To rejoin that cluster, rename the "+
		"directory, set bootstrap-expect to 0 and join to %[5]s, and start the node. To keep this node's data "+
		"instead, stop all other nodes for good, and run conclave recover on the directory",
		own, o.self.Node, a.Cluster, from.Node, a.Addr)
	err := o.stable.Set(keySecondCluster, []byte(why))
	o.end(&FolderError{errors.New(why)})
	return err
}

// rivalCall is the last call from the leader of another cluster that has not stopped this node.
type rivalCall struct {
	cluster, leader, addr string
	at                    time.Time
}

// rivalFor is for how many timeouts such a call shows that the other cluster still serves.
const rivalFor = 10

// SplitBrain returns a warning while another cluster has a majority and a member with this node's name and address.
// Otherwise it returns "".
func (n *Node) SplitBrain() string {
	r := n.membership.rival.Load()
	if r == nil || time.Since(r.at) > rivalFor*n.env.timeout {
		return ""
	}
	return fmt.Sprintf("two clusters serve clients, and can grant the same locks: %s, led by %s at %s, has a majority "+
		"and also lists this node. Stop the nodes of the one that you do not want to keep, rename their data "+
		"directories, and let them join the other", r.cluster, r.leader, r.addr)
}

// refuseSecondCluster returns an error if serveCall or stopAsTwin has stopped the node before. Otherwise it would serve
// after each restart until the next call.
func refuseSecondCluster(stable raft.StableStore) error {
	why, err := stable.Get(keySecondCluster)
	if len(why) > 0 {
		return &FolderError{errors.New(string(why))}
	}
	if isNotFound(err) {
		return nil
	}
	return err
}

// Listen returns a channel that receives the peer address of a leader which has a member called node at this network's
// address. To a node that would restore a backup, the Asker responds as an empty node does, and with the result of
// vote, unless that is nil. To all other requests it responds that it is not running yet.
func (a Asker) Listen(node string, vote func(candidate string) (string, error)) <-chan string {
	leaders := make(chan string, 1)
	a.channel.Handle(func(from Identity, m Method, req []byte, reply func([]byte, error)) {
		var probe restoreProbe
		if m == methodProbe && vote != nil && decode(req, &probe) == nil && probe.From != "" {
			var answer restoreAnswer
			var err error
			if probe.WantsVote {
				answer.Vote, err = vote(probe.From)
			}
			reply(encode(answer), err)
			return
		}
		var call probeAnswer
		if m == methodCall && decode(req, &call) == nil && call.calls(from, node) {
			select {
			case leaders <- call.Addr:
			default:
			}
		}
		reply(nil, RemoteError("this node has no data, and has not started yet"))
	})
	return leaders
}
