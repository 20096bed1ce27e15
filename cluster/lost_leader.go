package cluster

import (
	"context"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/failover"
)

// memberLost is called by the channel when a member's process is gone.
func (n *Node) memberLost(id raft.ServerID) {
	if h, ok := n.vitals.healthOfTerm(); ok {
		h.End(string(id))
		return
	}
	n.failover.ProcessEnded(id)
}

// channelVoters implements failover.Voters.
type channelVoters struct{ channel Channel }

func (v channelVoters) AskLost(ctx context.Context, to raft.ServerID, r failover.Request, done func(failover.Answer)) {
	v.channel.Send(ctx, to, methodLeaderLost, encode(r), func(data []byte, err error) {
		var a failover.Answer
		if err != nil || decode(data, &a) != nil {
			a = failover.Answer{}
		}
		done(a)
	})
}

func (v channelVoters) Ping(ctx context.Context, to raft.ServerID, term uint64, done func(responded bool)) {
	v.channel.Send(ctx, to, methodRound, encode(roundMessage{Term: term}), func(data []byte, err error) {
		done(err == nil && decode(data, new(roundMessage)) == nil)
	})
}
