package failover

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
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

// support says that this node has stood for election in a silent leader's place, or has confirmed that leader's
// silence to another voter.
type support struct {
	term uint64 // of the silent leader
	at   time.Time
}

// WatchSilence records the loss of a leader that has fallen silent.
func (d *Detector) WatchSilence(ctx context.Context) {
	for wait := d.Timeout / 5; sleep(ctx, wait); {
		d.countStrikes()
		wait = min(d.check(ctx), d.Timeout/5)
	}
}

// countStrikes adds a strike if an election has followed this node's support.
func (d *Detector) countStrikes() {
	if s := d.losses.support.Load(); s != nil {
		switch {
		case time.Since(s.at) > 2*d.Timeout:
			d.losses.support.CompareAndSwap(s, nil)
		case d.Raft.CurrentTerm() > s.term:
			d.losses.support.CompareAndSwap(s, nil)
			d.limits.Strike(time.Now(), s.term)
		}
	}
}

// check asks the leader if it has been silent, and returns when to check again.
func (d *Detector) check(ctx context.Context) (wait time.Duration) {
	quiet, patience, ok := d.limits.Limits(time.Now(), d.Timeout, d.RoundTrip())
	l := leaderLoss{leader: d.leaderID(), term: d.Raft.CurrentTerm(), heard: d.Raft.Heard()}
	if !ok || l.leader == "" || l.heard.IsZero() || d.Raft.State() != raft.Follower {
		return d.Timeout
	}
	if left := quiet - time.Since(l.heard); left > 0 {
		return left
	}
	self, _ := d.ownServer()
	known, _ := d.losses.get()
	if self.Suffrage != raft.Voter || d.stillLost(known) || !d.staysSilent(ctx, l, patience) {
		return d.Timeout / 20
	}
	if l.contact, l.at = d.Raft.LastContact(), time.Now(); d.stillLost(l) {
		d.losses.record(l)
	}
	return d.Timeout / 20
}

// connectToVoters opens the connections that an election needs.
func (d *Detector) connectToVoters(ctx context.Context, l leaderLoss) {
	for _, s := range d.servers() {
		if s.Suffrage == raft.Voter && s.ID != d.Self && s.ID != l.leader {
			d.Raft.Connect(s)
			ctx, cancel := context.WithTimeout(ctx, d.Timeout)
			d.Voters.Ping(ctx, s.ID, l.term, func(bool) { cancel() })
		}
	}
}

// staysSilent asks the leader for its term, and reports whether no answer has come in time.
func (d *Detector) staysSilent(ctx context.Context, l leaderLoss, patience time.Duration) bool {
	asked := time.Now()
	asking, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	overdue := time.AfterFunc(d.RoundTrip()+d.Timeout/20, func() { d.connectToVoters(ctx, l) })
	defer overdue.Stop()
	responded := make(chan bool, 1)
	d.Voters.Ping(asking, l.leader, l.term, func(ok bool) { responded <- ok })
	if <-responded {
		return false
	}
	<-asking.Done() // after a quick failure, the leader's own requests may still arrive
	// If this node has stood still itself, the answer may wait unread.
	return ctx.Err() == nil && time.Since(asked) <= patience*3/2
}
