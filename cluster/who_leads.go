package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// leaderState says who leads, as this node knows it.
type leaderState struct {
	term   uint64
	leader raft.ServerID
	active bool // this node leads and has applied its barrier
}

// watchRaft follows who leads, and whether it is this node. Raft may drop observations, so it also polls.
func (n *Node) watchRaft(events <-chan raft.Observation) {
	ticker := time.NewTicker(n.timeout / 4)
	defer ticker.Stop()
	defer func() {
		if l := n.leadership.Swap(nil); l != nil {
			l.stop()
		}
	}()
	for {
		n.updateLeadership()
		select {
		case <-n.done:
			return
		case <-events:
		case <-ticker.C:
		}
	}
}

// updateLeadership starts or ends this node's leadership, and records who leads.
func (n *Node) updateLeadership() {
	term := n.raft.CurrentTerm()
	l := n.leadership.Load()
	if l != nil && !n.leadsTerm(l.term) {
		n.leadership.Store(nil)
		if !keepOldLeadership {
			l.stop()
		}
		l = nil
	}
	if l == nil && n.leadsTerm(term) {
		if l = n.lead(term); l != nil {
			n.leadership.Store(l)
			l.startWork()
			n.log.Info("leading", "term", term)
		}
	}
	_, id := n.raft.LeaderWithID()
	now := leaderState{term: n.raft.CurrentTerm(), leader: id, active: l != nil}
	n.mu.Lock()
	defer n.mu.Unlock()
	if now == n.lastLeader {
		return
	}
	if now.term != n.lastLeader.term || now.leader != n.lastLeader.leader {
		n.leaderSince.Store(new(time.Now()))
	}
	if n.lastLeader = now; id != "" {
		n.noLeaderSince = time.Time{}
	} else if n.noLeaderSince.IsZero() {
		n.noLeaderSince = time.Now()
	}
	close(n.changed)
	n.changed = make(chan struct{})
}

// leaderChanged returns a channel that is closed when the leader changes. Call it before you look who leads; then you
// miss no change.
func (n *Node) leaderChanged() <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.changed
}

// leaderID returns the server id of the leader that raft knows, "" if there is none.
func (n *Node) leaderID() raft.ServerID {
	_, id := n.raft.LeaderWithID()
	return id
}

// hasLeader reports whether batches can be sent to a leader: another node, or this one after its term's barrier.
func (n *Node) hasLeader() bool {
	if id := n.leaderID(); id != "" && id != n.self.ServerID() {
		return true
	}
	return n.leads() != nil
}

// leads returns the current leadership; nil if this node does not lead, or has not applied its barrier yet.
func (n *Node) leads() *leadership {
	l := n.leadership.Load()
	if l == nil || !n.leadsTerm(l.term) {
		return nil
	}
	return l
}

// leadsTerm reports whether this node's raft leads in that term.
func (n *Node) leadsTerm(term uint64) bool {
	return n.raft.CurrentTerm() == term && n.raft.State() == raft.Leader && n.raft.CurrentTerm() == term
}

// NoLeaderSince returns since when the node has known no leader, the zero time if it knows one.
func (n *Node) NoLeaderSince() time.Time {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.noLeaderSince
}

// longWithoutLeader reports whether there has been no leader for longer than a request waits for one, or this node is
// cut off from it. Then requests that need a leader are refused at once, so that clients go to another node.
func (n *Node) longWithoutLeader() bool {
	since := n.NoLeaderSince()
	return !since.IsZero() && time.Since(since) > n.deadline || n.isCutOff()
}

// AwaitLeadership waits until this node leads, and its state has all that earlier leaders acknowledged. The context
// that it returns ends with the term. It returns nil if ctx ends first, or the node closes.
func (n *Node) AwaitLeadership(ctx context.Context) context.Context {
	for {
		changed := n.leaderChanged()
		if l := n.leads(); l != nil && l.ctx.Err() == nil {
			return l.ctx
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		case <-n.done:
			return nil
		}
	}
}
