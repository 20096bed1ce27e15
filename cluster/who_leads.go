package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/consensus"
	"conclave/cluster/internal/health"
)

// leaderState says who leads, as this node knows it.
type leaderState struct {
	term   uint64
	leader raft.ServerID
	active bool // this node leads and has applied its barrier
}

// leaderWatch knows who leads. It starts and ends this node's leadership.
type leaderWatch struct {
	*env
	raft *consensus.Raft
	lead func(term uint64) *leadership

	leadership  atomic.Pointer[leadership] // set by watchRaft alone; nil while this node does not lead
	leaderSince atomic.Pointer[time.Time]  // when lastLeader's term and leader were first seen; set under mu
	toLeader    consensus.RoundTrip        // of this node's heartbeats

	mu            sync.Mutex
	changed       chan struct{} // closed and replaced when lastLeader changes
	lastLeader    leaderState
	noLeaderSince time.Time
}

// watchRaft follows who leads, and whether it is this node. Raft may drop observations, so it also polls.
func (w *leaderWatch) watchRaft(events <-chan raft.Observation) {
	ticker := time.NewTicker(w.timeout / 4)
	defer ticker.Stop()
	defer func() {
		if l := w.leadership.Swap(nil); l != nil {
			l.stop()
		}
	}()
	for {
		w.updateLeadership()
		select {
		case <-w.done:
			return
		case <-events:
		case <-ticker.C:
		}
	}
}

// updateLeadership starts or ends this node's leadership, and records who leads.
func (w *leaderWatch) updateLeadership() {
	term := w.raft.CurrentTerm()
	l := w.leadership.Load()
	if l != nil && !w.leadsTerm(l.term) {
		w.leadership.Store(nil)
		if !keepOldLeadership {
			l.stop()
		}
		l = nil
	}
	if l == nil && w.leadsTerm(term) {
		if l = w.lead(term); l != nil {
			w.leadership.Store(l)
			l.startWork()
			w.log.Info("leading", "term", term)
		}
	}
	_, id := w.raft.LeaderWithID()
	now := leaderState{term: w.raft.CurrentTerm(), leader: id, active: l != nil}
	w.mu.Lock()
	defer w.mu.Unlock()
	if now == w.lastLeader {
		return
	}
	if now.term != w.lastLeader.term || now.leader != w.lastLeader.leader {
		w.leaderSince.Store(new(time.Now()))
	}
	if w.lastLeader = now; id != "" {
		w.noLeaderSince = time.Time{}
	} else if w.noLeaderSince.IsZero() {
		w.noLeaderSince = time.Now()
	}
	close(w.changed)
	w.changed = make(chan struct{})
}

// changes returns a channel that is closed when the leader changes. Call it before you look who leads; then you
// miss no change.
func (w *leaderWatch) changes() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.changed
}

// id returns the server id of the leader that raft knows, "" if there is none.
func (w *leaderWatch) id() raft.ServerID {
	_, id := w.raft.LeaderWithID()
	return id
}

// takesBatches reports whether batches can be sent to a leader: another node, or this one after its term's barrier.
func (w *leaderWatch) takesBatches() bool {
	if id := w.id(); id != "" && id != w.self.ServerID() {
		return true
	}
	return w.leads() != nil
}

// leads returns the current leadership; nil if this node does not lead, or has not applied its barrier yet.
func (w *leaderWatch) leads() *leadership {
	l := w.leadership.Load()
	if l == nil || !w.leadsTerm(l.term) {
		return nil
	}
	return l
}

// leadsTerm reports whether this node's raft leads in that term.
func (w *leaderWatch) leadsTerm(term uint64) bool {
	return w.raft.CurrentTerm() == term && w.raft.State() == raft.Leader && w.raft.CurrentTerm() == term
}

// knownSince returns when this node first saw a leader in a term; false if that is not the latest one.
func (w *leaderWatch) knownSince(leader raft.ServerID, term uint64) (time.Time, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.lastLeader.leader != leader || w.lastLeader.term != term {
		return time.Time{}, false
	}
	return *w.leaderSince.Load(), true
}

func (w *leaderWatch) contact() health.Contact {
	id := w.id()
	leads := id == w.self.ServerID()
	c := health.Contact{Now: time.Now(), Follows: id != "" && !leads, Heard: w.raft.Heard()}
	if since := w.leaderSince.Load(); since != nil {
		c.Since = *since
	}
	// While raft waits for the disk, it does not notice the requests of a successor.
	c.Leads = leads && (!c.Heard.After(c.Since) || c.Now.Sub(c.Heard) > w.timeout/2)
	return c
}

// NoLeaderSince returns since when the node has known no leader, the zero time if it knows one.
func (n *Node) NoLeaderSince() time.Time { return n.leader.missingSince() }

func (w *leaderWatch) missingSince() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.noLeaderSince
}

// AwaitLeadership waits until this node leads, and its state has all that earlier leaders acknowledged. The context
// that it returns ends with the term. It returns nil if ctx ends first, or the node closes.
func (n *Node) AwaitLeadership(ctx context.Context) context.Context {
	for {
		changed := n.leader.changes()
		if l := n.leader.leads(); l != nil && l.ctx.Err() == nil {
			return l.ctx
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		case <-n.env.done:
			return nil
		}
	}
}
