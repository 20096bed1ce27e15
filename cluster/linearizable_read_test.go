package cluster

import (
	"context"
	"testing"

	"github.com/hashicorp/raft"

	"conclave/internal/memnet"
)

// votersInTerm responds to read rounds as voters in some term do.
type votersInTerm struct {
	Channel
	term uint64
}

func (v votersInTerm) Send(_ context.Context, _ raft.ServerID, _ Method, req []byte, done func([]byte, error)) {
	var round roundMessage
	err := decode(req, &round)
	done(encode(roundMessage{Term: v.term, Number: round.Number}), err)
}

// Rounds do not use raft's connections, so they may reach voters of whose newer term raft has not heard yet.
func TestG2_VotersInALaterTermConfirmNoRead(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		g := startGroup(t, 3)
		g.ready()
		l := g.leader().leader.leads()
		for _, term := range []uint64{l.term, l.term + 1} {
			rounds := newReadRounds(&leadership{
				env: l.env, raft: l.raft, members: l.members, leader: l.leader, progress: l.progress,
				ctx: l.ctx, term: l.term, channel: votersInTerm{term: term},
			})
			if _, err := rounds.runRound(1); (err == nil) != (term == l.term) {
				t.Errorf("the leader of term %d, with voters in term %d: got %v", l.term, term, err)
			}
		}
	})
}
