package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// deadAfter is how many timeouts after its last heartbeat a node counts as dead. Its peers are detached then. A new
// leader waits that long for the first heartbeat of each node.
const deadAfter = 3

// nodeStatus is what a member's heartbeats have told the leader.
type nodeStatus struct {
	at             time.Time
	heartbeat      heartbeat
	lag            uint64 // how many entries it was behind the leader when the heartbeat arrived
	behind         time.Duration
	dead           bool // its process has ended, and no heartbeat has arrived since
	caughtUpChecks int  // how many checks in a row found that it had caught up

	unreachableAt string    // an address that it has advertised, if it did not answer there
	checked       time.Time // when that was found out
}

// misplaced reports whether the member does not answer at the address that it advertises now.
func (s *nodeStatus) misplaced() bool {
	return s.unreachableAt != "" && s.unreachableAt == s.heartbeat.PeerAddr
}

// sendHeartbeats tells the leader regularly that this node lives. The heartbeat stands for all peers on this node:
// peers send nothing to stay alive.
func (n *Node) sendHeartbeats() {
	ticker := time.NewTicker(n.timeout / 2)
	defer ticker.Stop()
	for {
		changed := n.leaderChanged()
		if id := n.leaderID(); id != "" && id != n.self.ServerID() {
			ctx, cancel := context.WithTimeout(n.ctx, n.timeout)
			beat, sent := encode(n.heartbeat()), time.Now()
			n.channel.Send(ctx, id, methodHeartbeat, beat, func(data []byte, err error) {
				cancel()
				if err == nil || isNotLeader(err) { // a new leader refuses until its barrier is applied
					n.toLeader.Add(time.Since(sent))
					n.link.noteAnswer()
				}
				var a heartbeatAnswer
				if err == nil && decode(data, &a) == nil && a.Removed {
					n.handleRemoved(a.Successor)
				}
			})
		}
		select {
		case <-ticker.C:
		case <-changed:
		case <-n.beatNow:
		case <-n.done:
			return
		}
	}
}

// WillStop tells the leader that this node stops soon. From then on, it does not count for the others' safety.
func (n *Node) WillStop() {
	n.stopping.Store(true)
	n.beatNow.send()
}

func (n *Node) heartbeat() heartbeat {
	return heartbeat{
		Applied:    n.machine.View().Index(),
		DiskMicros: n.raft.DiskLatency().Microseconds(),
		PeerAddr:   n.cfg.PeerAddr,

		Late: n.lateness.now(), LateAsLeader: new(n.lateness.asLeader()), Stopping: n.stopping.Load(),
	}
}

func (n *Node) serveHeartbeat(from Identity, req []byte, reply func([]byte, error)) {
	l := n.leads()
	if l == nil {
		reply(nil, errNotLeader)
		return
	}
	var beat heartbeat
	if err := decode(req, &beat); err != nil {
		reply(nil, err)
		return
	}
	answer := heartbeatAnswer{}
	if _, member := n.member(from.ServerID()); member {
		l.recordHeartbeat(from.ServerID(), beat)
	} else {
		// The node is removed only when the configuration without it is committed.
		answer.Removed = n.raft.CommitIndex() >= n.configIndex()
		if s, ok := n.memberNamed(from.Node); ok {
			answer.Successor = &memberAddress{ServerID: string(s.ID), Addr: string(s.Address)}
		}
	}
	reply(encode(answer), nil)
}

// recordHeartbeat stores a member's heartbeat.
func (l *leadership) recordHeartbeat(id raft.ServerID, beat heartbeat) {
	l.mu.Lock()
	defer l.mu.Unlock()
	seen := l.nodes[id]
	if seen == nil {
		seen = &nodeStatus{}
		l.nodes[id] = seen
	}
	seen.at, seen.heartbeat, seen.lag, seen.dead = time.Now(), beat, 0, false
	own := l.n.machine.View().Index()
	if beat.Applied < own {
		seen.lag = own - beat.Applied
	}
	seen.behind = l.behind(beat.Applied, own, seen.at)
}

// progress says that the leader had applied an entry at a time.
type progress struct {
	at    time.Time
	index uint64
}

// behind returns for how long the leader has had more entries than applied, at most about a timeout. own is its own
// last entry now.
func (l *leadership) behind(applied, own uint64, now time.Time) time.Duration {
	if len(l.progress) == 0 { // the entries of earlier leaders count as old
		l.progress = []progress{{now.Add(-l.n.timeout), own}}
	}
	if l.progress[len(l.progress)-1].index < own {
		l.progress = append(l.progress, progress{now, own})
	}
	for len(l.progress) > 1 && now.Sub(l.progress[1].at) > l.n.timeout {
		l.progress = l.progress[1:]
	}
	for _, p := range l.progress {
		if p.index > applied {
			return now.Sub(p.at)
		}
	}
	return 0
}

// isCurrent reports whether a member is in touch with the leader, less than a timeout behind it, and not about to
// stop. l.mu is held.
func (l *leadership) isCurrent(id raft.ServerID) bool {
	if id == l.n.self.ServerID() {
		return !l.n.stopping.Load()
	}
	seen := l.nodes[id]
	return seen != nil && !seen.dead && !seen.heartbeat.Stopping && !seen.misplaced() &&
		time.Since(seen.at) < deadAfter*l.n.timeout && seen.behind < l.n.timeout
}

// markDead records that a member's process has ended. Leadership is not transferred to it, and it does not count as
// alive when another voter is removed. Its peers are not detached before deadAfter timeouts.
func (l *leadership) markDead(id raft.ServerID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if seen := l.nodes[id]; seen != nil {
		seen.dead = true
	}
}

// alive reports whether a member has sent a heartbeat lately. During the first deadAfter timeouts of a term every
// member counts as alive.
func (l *leadership) alive(id raft.ServerID) bool {
	if id == l.n.self.ServerID() {
		return true
	}
	limit := deadAfter * l.n.timeout
	l.mu.Lock()
	defer l.mu.Unlock()
	seen := l.nodes[id]
	if seen == nil {
		return time.Since(l.start) < limit
	}
	return time.Since(seen.at) < limit
}

// responds reports whether a member has sent a heartbeat lately, in this term, and its process has not ended since.
func (l *leadership) responds(id raft.ServerID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	seen := l.nodes[id]
	return id == l.n.self.ServerID() || seen != nil && !seen.dead && time.Since(seen.at) < deadAfter*l.n.timeout
}

// lastHeartbeat returns when a member's last heartbeat in this term arrived, or the start of the term if none has.
func (l *leadership) lastHeartbeat(id raft.ServerID) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	if seen := l.nodes[id]; seen != nil {
		return seen.at
	}
	return l.start
}

// watchNodes detaches the peers of dead and restarted nodes, forgets removed ones, promotes non-voters that have caught
// up, and updates the members' addresses.
func (l *leadership) watchNodes() {
	ticker := time.NewTicker(l.n.timeout)
	defer ticker.Stop()
	lost := lostPeers{l: l}
	silent := map[raft.ServerID]bool{}
	for {
		select {
		case <-l.ctx.Done():
			return
		case <-ticker.C:
		}
		lost.detach()
		l.logSilence(silent)
		l.forgetRemoved()
		l.reconcile()
	}
}

// logSilence logs when a member falls silent, and when it is heard again. silent has those that were logged.
func (l *leadership) logSilence(silent map[raft.ServerID]bool) {
	for _, s := range l.n.configuration().Servers {
		switch alive := l.alive(s.ID); {
		case !alive && !silent[s.ID]:
			silent[s.ID] = true
			l.n.log.Warn("a member is silent", "member", nodeOf(s.ID), "address", s.Address,
				"since", formatTime(l.lastHeartbeat(s.ID)))
		case alive && silent[s.ID]:
			delete(silent, s.ID)
			l.n.log.Info("a member is heard again", "member", nodeOf(s.ID))
		}
	}
}
