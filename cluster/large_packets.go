package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/health"
)

// With a wrong MTU, small packets arrive and large ones do not. A follower whose large messages do not reach the leader
// steps aside. Otherwise it would invite its clients back with each new connection.
//
// The fault may be at either end, so the follower also sends a large message to the other voters, which then check
// their own links. If a majority reaches each other and not the leader, the leader hands over.

// largeProbe is the size of a message that fills several packets, even with jumbo frames.
const largeProbe = 12 << 10

// watchPackets checks the link while the node is cut off or the leader's responses are overdue, and on request.
func (k *leaderLink) watchPackets() {
	led := false
	for changed := k.leader.changes(); ; {
		asked := false
		select {
		case <-time.After(k.timeout / 2):
		case <-changed:
		case <-k.probeNow:
			asked = true
		case <-k.done:
			return
		}
		changed = k.leader.changes()
		contact := k.leader.contact()
		if contact.Leads && !led {
			k.SetPackets(health.PacketsArrive) // that was about the link to an earlier leader
		}
		led = contact.Leads
		if suspects, _ := k.Suspects(contact); contact.Follows && (asked || suspects || k.isCutOff()) {
			k.probePackets(changed)
		}
	}
}

// probePackets finds out where large messages arrive. It gives up when the leader changes.
func (k *leaderLink) probePackets(changed <-chan struct{}) {
	ctx, cancel := context.WithCancel(k.ctx)
	defer cancel()
	k.spawn(func() {
		select {
		case <-changed:
			cancel()
		case <-ctx.Done():
		}
	})
	leader := k.leader.id()
	addr, ok := k.members.resolve(leader)
	if !ok || !k.smallArrives(ctx, addr) {
		return
	}
	if k.largeArrives(ctx, addr) {
		k.SetPackets(health.PacketsArrive)
		k.publish()
		return
	}
	if !k.smallArrives(ctx, addr) {
		return // the whole link has failed
	}
	k.LosePackets()
	k.publish()
	k.sendHeartbeatTo(ctx, addr)
	packets := health.PacketsLost
	if k.arrivesAtAnotherVoter(ctx, leader) {
		packets = health.PacketsLostToLeader
	}
	if ctx.Err() == nil {
		k.SetPackets(packets)
		k.sendHeartbeatTo(ctx, addr)
	}
}

// arrivesAtAnotherVoter reports whether a large message reaches a voter other than the leader.
func (k *leaderLink) arrivesAtAnotherVoter(ctx context.Context, leader raft.ServerID) bool {
	var probes sync.WaitGroup
	var arrived atomic.Bool
	for _, s := range k.members.configuration().Servers {
		addr, ok := k.members.resolve(s.ID)
		if ok && s.Suffrage == raft.Voter && s.ID != leader && s.ID != k.self.ServerID() {
			probes.Go(func() {
				if k.largeArrives(ctx, addr) {
					arrived.Store(true)
				}
			})
		}
	}
	probes.Wait()
	return arrived.Load()
}

// smallArrives asks for the term. The response to a probe lists the members, so it may be large itself.
func (k *leaderLink) smallArrives(ctx context.Context, addr string) bool {
	return k.arrives(ctx, k.timeout, addr, methodRound, roundMessage{})
}

// largeArrives waits longer on a busy node, where a late response is no sign of a lost packet.
func (k *leaderLink) largeArrives(ctx context.Context, addr string) bool {
	patience := k.timeout
	if k.vitals.report().IsBusy() {
		patience *= deadAfter
	}
	return k.arrives(ctx, patience, addr, methodProbe, map[int][]byte{1: make([]byte, largeProbe)})
}

// arrives reports whether a request gets a response. It has a connection of its own, which a lost packet may block.
func (k *leaderLink) arrives(ctx context.Context, patience time.Duration, addr string, m Method, req any) bool {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	_, _, err := k.members.dial(ctx, addr, m, encode(req))
	return err == nil
}

// sendHeartbeatTo reports on a connection of its own, because a lost packet holds up the reports behind it.
func (k *leaderLink) sendHeartbeatTo(ctx context.Context, addr string) {
	k.arrives(ctx, k.timeout, addr, methodHeartbeat, k.vitals.heartbeat()) // if not, the next check reports again
}
