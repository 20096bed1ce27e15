package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/health"
)

// A leader that falls silent, because its machine is frozen or its network is gone, closes no connection. It is
// replaced after about a third of the timeout, where raft would take one to three timeouts.
//
//  1. A follower normally hears from its leader every 100 ms, or within a fifth of the timeout. After a fifth without a
//     request, it asks the leader on the node channel, which needs neither the leader's disk nor its raft. When the
//     response is overdue, it connects to the other voters, which saves the election four round trips.
//  2. If nothing arrives for another 3/20 of the timeout, the leader counts as lost, unless this node was late itself.
//     Both limits grow with the round trip.
//  3. The rest is as for a leader whose process has ended (replace_dead_leader.go): a majority must confirm the loss.
//  4. Each such election makes the voters that took part more patient: see health.Silence.
//
// The clock only chooses when raft holds an election, so no guarantee depends on it.

// support says that this node has stood for election in a silent leader's place, or has confirmed that leader's
// silence to another voter.
type support struct {
	term uint64 // of the silent leader
	at   time.Time
}

// silenceWatch is the state of watchSilence.
type silenceWatch struct {
	n      *Node
	limits health.Silence
}

// watchSilence records the loss of a leader that has fallen silent.
func (n *Node) watchSilence() {
	if n.playsEarlierRelease() {
		return
	}
	w := silenceWatch{n: n}
	for wait := n.timeout / 5; n.sleep(wait); {
		w.countStrikes()
		wait = min(w.check(), n.timeout/5)
	}
}

// countStrikes adds a strike if an election has followed this node's support.
func (w *silenceWatch) countStrikes() {
	n := w.n
	if s := n.losses.support.Load(); s != nil {
		switch {
		case time.Since(s.at) > 2*n.timeout:
			n.losses.support.CompareAndSwap(s, nil)
		case n.raft.CurrentTerm() > s.term:
			n.losses.support.CompareAndSwap(s, nil)
			w.limits.Strike(time.Now(), s.term)
		}
	}
}

// check asks the leader if it has been silent, and returns when to check again.
func (w *silenceWatch) check() (wait time.Duration) {
	n := w.n
	quiet, patience, ok := w.limits.Limits(time.Now(), n.timeout, n.toLeader.Get())
	l := leaderLoss{leader: n.leaderID(), term: n.raft.CurrentTerm(), heard: n.raft.Heard()}
	if !ok || l.leader == "" || l.heard.IsZero() || n.raft.State() != raft.Follower {
		return n.timeout
	}
	if left := quiet - time.Since(l.heard); left > 0 {
		return left
	}
	self, _ := n.member(n.self.ServerID())
	if known, _ := n.losses.get(); self.Suffrage != raft.Voter || n.stillLost(known) || !n.staysSilent(l, patience) {
		return n.timeout / 20
	}
	if l.contact, l.at = n.raft.LastContact(), time.Now(); n.stillLost(l) {
		n.losses.record(l)
		n.losses.wake.send()
	}
	return n.timeout / 20
}

// connectToVoters opens the connections that an election needs.
func (n *Node) connectToVoters(l leaderLoss) {
	for _, s := range n.configuration().Servers {
		if s.Suffrage == raft.Voter && s.ID != n.self.ServerID() && s.ID != l.leader {
			n.raft.Connect(s)
			ctx, cancel := context.WithTimeout(n.ctx, n.timeout)
			n.channel.Send(ctx, s.ID, methodRound, encode(roundMessage{Term: l.term}), func([]byte, error) { cancel() })
		}
	}
}

// staysSilent asks the leader for its term, and reports whether no answer has come in time.
func (n *Node) staysSilent(l leaderLoss, patience time.Duration) bool {
	asked := time.Now()
	ctx, cancel := context.WithTimeout(n.ctx, patience)
	defer cancel()
	overdue := time.AfterFunc(n.toLeader.Get()+n.timeout/20, func() { n.connectToVoters(l) })
	defer overdue.Stop()
	if n.ask(ctx, l.leader, methodRound, roundMessage{Term: l.term}, new(roundMessage)) == nil {
		return false
	}
	<-ctx.Done() // after a quick failure, the leader's own requests may still arrive
	// If this node has stood still itself, the answer may wait unread.
	return n.ctx.Err() == nil && time.Since(asked) <= patience*3/2
}
