package consensus

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// Raft doubles its pause after each failed request to a follower, up to ten seconds, and nothing ends that pause when
// the follower is back. So the transport keeps failures from raft for as long as the request is still wanted. A request
// that is repeated is like one that the network has delayed or duplicated, which Raft allows.

// retryUntil calls done, with pauses of up to a quarter of the timeout, until it returns true. It gives up when the
// term is over or the follower is no member any more.
func (t *transport) retryUntil(id raft.ServerID, term uint64, done func() bool) {
	wanted := func() bool {
		return t.leadsTerm(term) && slices.ContainsFunc(
			t.raft.Load().GetConfiguration().Configuration().Servers, func(s raft.Server) bool { return s.ID == id })
	}
	const steps = 8 // raft's shutdown waits for one step
	for pause := 1; !done(); pause = min(2*pause, steps) {
		for range pause {
			if !wanted() {
				return
			}
			time.Sleep(t.timeout / 4 / steps)
		}
		if !wanted() {
			return
		}
	}
}
