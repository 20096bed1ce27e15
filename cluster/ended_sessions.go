package cluster

import "conclave/fsm"

// EndedAfter returns the sessions that have ended recently: see fsm.Machine.EndedAfter.
func (n *Node) EndedAfter(rev uint64) (sessions []fsm.EndedSession, lost uint64) {
	return n.machine.EndedAfter(rev)
}
