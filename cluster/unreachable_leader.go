package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/health"
)

// Raft uses only the connections that the leader opens. If a firewall blocks those that the followers open, the leader
// stays in office, but no follower can serve a client, and none can complain.
//
// So a leader that lacks the reports of a majority asks the voters, on its own connections, whom they can connect with.
// It hands over only to one that would do better: see health.Verdicts.BetterConnected.

// surveysToYield is how many surveys in a row must find a better leader. One may have fallen into a pause of this
// process. A busy leader, which is slow to accept connections, needs deadAfter times as many.
const surveysToYield = 2

// connectionsAnswer carries a health.Connections.
type connectionsAnswer struct {
	DialsLeader bool `cbor:"1,keyasint,omitempty"`
	TwoWay      int  `cbor:"2,keyasint,omitempty"`
}

// yieldIfUnreachable runs until the term ends.
func (l *leadership) yieldIfUnreachable() {
	self := string(l.self.ServerID())
	for agreeing := 0; l.sleepInTerm(l.timeout / 4); {
		if !l.health.all().LacksReports() {
			agreeing = 0
			continue
		}
		found := l.surveyConnections()
		all := l.health.all()
		successor, better := all.BetterConnected(self, found)
		to, member := l.members.byID(raft.ServerID(successor.ID))
		if !better || !member {
			agreeing = 0
			l.sleepInTerm(l.timeout) // each survey makes every voter dial every other
			continue
		}
		agreeing++
		if agreeing < surveysToYield || all.Of(self).Report.IsBusy() && agreeing < deadAfter*surveysToYield {
			continue
		}
		agreeing = 0
		l.log.Warn("most voters cannot connect to this node: another node is to lead",
			"address", l.cfg.PeerAddr, "successor", nodeOf(to.ID))
		l.health.vitals.linkHealth.Yield(time.Now())
		if err := l.transferTo(l.ctx, to, false); err != nil {
			l.log.Warn("transfer leadership", "error", err)
			l.sleepInTerm(deadAfter * l.timeout) // the attempt has held up this node's writes
		}
	}
}

// sleepInTerm waits. It returns false if the term ends meanwhile.
func (l *leadership) sleepInTerm(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-l.ctx.Done():
		return false
	}
}

// surveyConnections returns the responses of the voters that Raft reaches.
func (l *leadership) surveyConnections() map[string]health.Connections {
	ctx, cancel := context.WithTimeout(l.ctx, 2*l.timeout)
	defer cancel()
	var (
		asking sync.WaitGroup
		mu     sync.Mutex
		found  = map[string]health.Connections{}
	)
	for _, v := range l.health.all().Without(string(l.self.ServerID())).Voters() {
		if !v.Reachable {
			continue
		}
		asking.Go(func() {
			var a connectionsAnswer
			if l.members.ask(ctx, raft.ServerID(v.ID), methodConnections, struct{}{}, &a) == nil {
				mu.Lock()
				defer mu.Unlock()
				found[v.ID] = health.Connections(a)
			}
		})
	}
	asking.Wait()
	return found
}

// serveConnections responds to a leader's survey, within a timeout.
func (k *leaderLink) serveConnections(ctx context.Context, leader raft.ServerID) connectionsAnswer {
	var (
		dialing     sync.WaitGroup
		dialsLeader bool
		twoWay      atomic.Int64
	)
	dialing.Go(func() { dialsLeader = k.connects(ctx, leader, methodRound) })
	for _, s := range k.members.configuration().Servers {
		if s.Suffrage == raft.Voter && s.ID != leader && s.ID != k.self.ServerID() && k.isDependable() {
			dialing.Go(func() {
				if k.connects(ctx, s.ID, methodDialBack) {
					twoWay.Add(1)
				}
			})
		}
	}
	dialing.Wait()
	return connectionsAnswer{DialsLeader: dialsLeader, TwoWay: int(twoWay.Load())}
}

// serveDialBack returns an error unless this node could follow the voter that asks.
func (k *leaderLink) serveDialBack(ctx context.Context, from raft.ServerID) error {
	if !k.isDependable() || !k.connects(ctx, from, methodRound) {
		return RemoteError("this node could not follow")
	}
	return nil
}

// isDependable reports whether a new majority could rely on this node.
func (k *leaderLink) isDependable() bool {
	r := k.vitals.report()
	return !r.Stopping && r.Pending <= k.timeout
}

// connects reports whether a member responds to a small request on a new connection, within a timeout.
func (k *leaderLink) connects(ctx context.Context, to raft.ServerID, m Method) bool {
	ctx, cancel := context.WithTimeout(ctx, k.timeout)
	defer cancel()
	addr, _ := k.members.resolve(to)
	who, _, err := k.members.dial(ctx, addr, m, encode(roundMessage{}))
	return err == nil && who.ServerID() == to
}
