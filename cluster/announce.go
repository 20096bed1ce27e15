package cluster

import (
	"context"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/consensus"
	"conclave/fsm"
)

// announcer says which cluster this node belongs to: to nodes that probe it and, while it leads, to silent members.
type announcer struct {
	*env
	machine    *fsm.Machine
	raft       *consensus.Raft
	stable     raft.StableStore
	channel    Channel
	members    *memberList
	leader     *leaderWatch
	link       *leaderLink
	membership *ownMembership
	founder    *founder
}

// describeSelf returns what this node tells a node that probes it. It is certain of the members only if a majority has
// confirmed, after they were read, that this node still leads. An old leader that was cut off, or whose disk hangs,
// does not know the members that were added since then.
func (an *announcer) describeSelf(ctx context.Context) (probeAnswer, error) {
	_, promise, err := foundingPromise(an.stable)
	if err != nil {
		return probeAnswer{}, err
	}
	index := an.members.configIndex()
	view := an.machine.View()
	a := probeAnswer{
		Cluster: view.Cluster(), Logged: an.membership.loggedCluster, Promise: promise, Former: view.Former(),
		Config: index, Addr: an.cfg.PeerAddr, CutOff: an.link.isCutOff(), Process: an.process, Replica: an.cfg.Replica,
	}
	if a.CutOff {
		a.Reason = an.link.reason()
	}
	if leader := an.leader.id(); leader != "" {
		if why := an.members.whyUnresolved(leader); why != "" {
			a.CutOff, a.Reason = true, why
		}
	}
	for _, s := range an.members.configuration().Servers {
		a.Members = append(a.Members, memberAddress{ServerID: string(s.ID), Addr: string(s.Address)})
	}
	if l := an.leader.leads(); l != nil && an.raft.CommitIndex() >= index {
		ctx, cancel := context.WithTimeout(ctx, an.timeout/2) // the node that probes waits twice as long
		defer cancel()
		a.Certain = l.confirmLeading(ctx) == nil && an.members.configIndex() == index
	}
	return a, nil
}

// serveProbe is the response of a running node to any probe.
func (an *announcer) serveProbe(ctx context.Context, from Identity, probe restoreProbe) (any, error) {
	self, err := an.describeSelf(ctx)
	if channel, ok := an.channel.(ipChannel); ok {
		self.CallsFrom = channel.CallsFrom(from.ServerID())
		self.MayBeTwin = an.membership.mayBeTwin()
	}
	if err != nil || !probe.WantsVote {
		return self, err
	}
	vote, err := an.founder.voteForRestore(probe.From)
	return restoreAnswer{probeAnswer: self, Vote: vote}, err
}

// callSilentMembers runs until the node closes. second_cluster.go says why.
func (an *announcer) callSilentMembers() {
	for an.sleep(an.timeout / 2) {
		l := an.leader.leads()
		if l == nil || an.membership.removed.Load() {
			continue
		}
		silent := l.silentMembers()
		if len(silent) == 0 {
			continue
		}
		ctx, cancel := context.WithTimeout(an.ctx, an.timeout)
		if self, err := an.describeSelf(ctx); err == nil && self.Certain {
			var calls sync.WaitGroup
			for _, s := range silent {
				// Usually nobody answers, or the member itself, which ignores the call.
				calls.Go(func() { _, _, _ = an.channel.Dial(ctx, string(s.Address), methodCall, encode(self)) })
			}
			calls.Wait()
		}
		cancel()
	}
}

// silentMembers returns the other members that have sent no heartbeat for a timeout.
func (l *leadership) silentMembers() []raft.Server {
	servers := slices.Clone(l.members.configuration().Servers)
	all := l.health.all()
	return slices.DeleteFunc(servers, func(s raft.Server) bool { return all.Of(string(s.ID)).Quiet < l.timeout })
}
