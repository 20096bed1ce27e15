package watch

import (
	"testing"

	"conclave/api/internal/tally"
	"conclave/client/wire"
	"conclave/fsm"
)

func TestAddTally_OfAPeerThatIsGoneCanBeRetried(t *testing.T) {
	s := streamOf("ada")
	s.node, s.Rights = emptyNode{}, &watcherRights{by: fsm.Caller{Kind: fsm.CallerPeer, Peer: "p1"}, started: true}
	refusal, err := s.AddTally(1, tally.Scope{Store: fsm.DefaultStore, Prefix: "vote/"})
	if err != nil || refusal == nil || refusal.Retry != wire.RetrySafe {
		t.Errorf("got %v and %v, want a refusal that is safe to retry", refusal, err)
	}
}
