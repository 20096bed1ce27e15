package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/consensus"
	"conclave/cluster/internal/health"
)

// heartbeats sends this node's reports to the leader and, while it leads, receives those of the others.
type heartbeats struct {
	*env
	raft       *consensus.Raft
	channel    Channel
	members    *memberList
	leader     *leaderWatch
	vitals     *vitals
	link       *leaderLink
	membership *ownMembership

	beatNow signal
}

// run tells the leader regularly that this node lives. The heartbeat stands for all peers on this node:
// peers send nothing to stay alive.
func (hb *heartbeats) run() {
	ticker := time.NewTicker(hb.timeout / 2)
	defer ticker.Stop()
	for {
		changed := hb.leader.changes()
		toldUnready := false
		if id := hb.leader.id(); id != "" && id != hb.self.ServerID() {
			ctx, cancel := context.WithTimeout(hb.ctx, hb.timeout)
			beat, sent := hb.vitals.heartbeat(), time.Now()
			toldUnready = beat.Unready
			hb.channel.Send(ctx, id, methodHeartbeat, encode(beat), func(data []byte, err error) {
				cancel()
				var a heartbeatAnswer
				if err == nil && decode(data, &a) == nil {
					hb.leader.toLeader.Add(time.Since(sent))
					hb.answered(a)
				}
			})
		}
		if !hb.awaitNext(ticker.C, changed, toldUnready) {
			return
		}
	}
}

// awaitNext waits until the next heartbeat is due, and returns false if the node closes. One is also due when the node
// has become ready, because whoever sees that may ask next whether another node can stop.
func (hb *heartbeats) awaitNext(tick <-chan time.Time, leaderChanged <-chan struct{}, toldUnready bool) bool {
	for {
		var check <-chan time.Time
		if toldUnready {
			check = time.After(hb.timeout / 50)
		}
		select {
		case <-check:
			if !hb.vitals.isReady() {
				continue
			}
		case <-tick:
		case <-leaderChanged:
		case <-hb.beatNow:
		case <-hb.done:
			return false
		}
		return true
	}
}

func (hb *heartbeats) answered(a heartbeatAnswer) {
	hb.link.Answer(time.Now(), a.StepAside)
	hb.link.ShareLoad(a.SharesLoad)
	hb.link.publish()
	hb.members.dials.Confirm(a.CannotDial)
	if a.Removed {
		hb.membership.handleRemoved(a.Successor)
	}
	if a.ListedAt != "" {
		hb.spawn(func() { hb.membership.lookForOriginal(hb.ctx, a.ListedAt) })
	}
}

// WillStop tells the leader that this node stops soon. From then on, it does not count for the others' safety.
func (n *Node) WillStop() {
	n.vitals.stopping.Store(true)
	n.heartbeats.beatNow.send()
}

func (v *vitals) heartbeat() heartbeat {
	r := v.report()
	b := heartbeat{
		Applied: r.Applied, DiskMicros: r.Disk.Microseconds(), PeerAddr: r.Addr,
		Late: r.Late, LateAsLeader: r.LateAsLeader, Stopping: r.Stopping,
		Typical: r.Typical, Last: r.Last, Pending: r.Pending, Idle: r.Idle,
		Aside: r.Aside, LosesPackets: r.LosesPackets, Yields: r.Yields,
		ReachesOthers: r.ReachesOthers, SlowFor: r.SlowFor, Overloaded: r.Overloaded, Unready: !v.isReady(),
	}
	b.Dials = make(map[string]failedDials, len(r.Dials))
	for to, failed := range r.Dials {
		b.Dials[to] = failedDials(failed)
	}
	return b
}

func (b heartbeat) report() health.Report {
	dials := make(map[string]health.FailedDials, len(b.Dials))
	for to, failed := range b.Dials {
		dials[to] = health.FailedDials(failed)
	}
	return health.Report{
		Applied: b.Applied, Disk: time.Duration(b.DiskMicros) * time.Microsecond, Addr: b.PeerAddr,
		Late: b.Late, LateAsLeader: b.LateAsLeader, Stopping: b.Stopping,
		Typical: b.Typical, Last: b.Last, Pending: b.Pending, Idle: b.Idle,
		Aside: b.Aside, LosesPackets: b.LosesPackets, Yields: b.Yields,
		ReachesOthers: b.ReachesOthers, SlowFor: b.SlowFor, Overloaded: b.Overloaded, Dials: dials,
		Unready: b.Unready,
	}
}

func (hb *heartbeats) serve(from Identity, req []byte, reply func([]byte, error)) {
	h, leading := hb.vitals.healthOfTerm()
	server, member := hb.members.byID(from.ServerID())
	if !leading || !member && hb.leader.leads() == nil {
		reply(nil, errNotLeader)
		return
	}
	var beat heartbeat
	if err := decode(req, &beat); err != nil {
		reply(nil, err)
		return
	}
	answer := heartbeatAnswer{}
	if member {
		answer = h.recordHeartbeat(server, beat)
	} else {
		// The node is removed only when the configuration without it is committed.
		answer.Removed = hb.raft.CommitIndex() >= hb.members.configIndex()
		if s, ok := hb.members.named(from.Node); ok {
			answer.Successor = &memberAddress{ServerID: string(s.ID), Addr: string(s.Address)}
		}
	}
	reply(encode(answer), nil)
}

// recordHeartbeat stores a member's heartbeat, and returns the response to it.
func (h termHealth) recordHeartbeat(s raft.Server, beat heartbeat) (a heartbeatAnswer) {
	if listed := string(s.Address); beat.PeerAddr != listed {
		a.ListedAt = listed
		if v := h.of(s.ID); v.Responds() && v.Report.Addr == listed && v.Quiet < h.vitals.timeout {
			return a // the sender may be a twin
		}
	}
	h.Hear(time.Now(), string(s.ID), beat.report(), h.vitals.machine.View().Index())
	v := h.of(s.ID)
	a.SharesLoad, a.CannotDial = v.SharesLoad, v.CannotDial
	if v.StepAside {
		a.StepAside = v.Reason
	}
	return a
}

// watchNodes detaches the peers of dead and restarted nodes, forgets removed ones, promotes non-voters that have caught
// up, and updates the members' addresses.
func (l *leadership) watchNodes() {
	ticker := time.NewTicker(l.timeout)
	defer ticker.Stop()
	lost := lostPeers{l: l}
	logged := map[string]health.Condition{}
	for {
		select {
		case <-l.ctx.Done():
			return
		case <-ticker.C:
		}
		lost.detach()
		all := l.health.all()
		l.logHealth(all, logged)
		if slices.ContainsFunc(all, func(v health.Verdict) bool { return v.Condition == health.SlowDisk }) {
			l.requestEntry() // only writes can show that the disk has recovered
		}
		l.manager.removeReplaced()
		l.manager.forgetRemoved()
		l.manager.reconcile()
	}
}

// logHealth logs when another member falls silent or sick, and when that ends. logged has the last such condition.
func (l *leadership) logHealth(all health.Verdicts, logged map[string]health.Condition) {
	for _, v := range all.Without(string(l.self.ServerID())) {
		switch was := logged[v.ID]; {
		case v.Joining && v.Reachable && !v.Responds(): // it cannot report before it has its first snapshot
		case v.Quiet >= deadAfter*l.timeout && was != health.Silent:
			logged[v.ID] = health.Silent
			s, _ := l.members.byID(raft.ServerID(v.ID))
			l.log.Warn("a member is silent", "member", nameOf(v), "address", s.Address, "since", formatTime(v.Heard))
		case !v.Responds():
		case was == health.Silent:
			delete(logged, v.ID)
			l.log.Info("a member is heard again", "member", nameOf(v))
		case v.Joining && v.Condition <= health.SlowDisk && was == health.OK: // it writes megabytes at a time
		case !v.Healthy() && was == health.OK && !v.Restoring:
			logged[v.ID] = v.Condition
			l.log.Warn("a member is unhealthy", "member", nameOf(v), "reason", v.Reason)
		case v.Healthy() && was != health.OK:
			delete(logged, v.ID)
			l.log.Info("a member is healthy again", "member", nameOf(v))
		}
	}
}
