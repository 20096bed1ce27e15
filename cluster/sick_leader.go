package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/health"
)

// All writes wait for the leader's disk, CPU and network. So a leader that is sick in one of them hands over, if
// package health finds a voter that would do better.

// relieveSickLeader runs until the node closes.
func (n *Node) relieveSickLeader() {
	self, step := string(n.self.ServerID()), n.timeout/4
	for n.sleep(step) {
		h, ok := n.vitals.leading()
		if !ok || !n.vitals.contact().Leads {
			continue
		}
		all := h.all()
		own := all.Of(self)
		if !n.vitals.watchesProgress() && (own.Condition == health.SlowDisk || own.Condition == health.Stalled) {
			continue
		}
		lasted, changed := n.vitals.sickness.Observe(health.Check{
			Now: time.Now(), Step: step, Term: h.term, Commit: n.raft.CommitIndex(),
			Has: own.Condition, Needed: all.Needs(self),
		})
		if changed && own.Reason != "" {
			n.log.Warn("this leader is unhealthy", "reason", own.Reason)
		}
		if to, ok := all.Relief(self, lasted, n.timeout); ok {
			if err := h.yield(own, to); err != nil {
				n.log.Warn("transfer leadership", "error", err)
				n.sleep(n.timeout)
			}
			n.vitals.sickness.Tried()
		}
	}
}

// yield hands leadership over because of this node's own verdict.
func (h termHealth) yield(own, successor health.Verdict) error {
	n := h.n
	to, ok := n.member(raft.ServerID(successor.ID))
	if !ok {
		return nil
	}
	switch own.Condition {
	case health.SlowMachine:
		n.vitals.lateness.Yield(time.Now(), own.Report.Late)
		n.log.Warn("this node gets too little processor time: another node is to lead",
			"timers_late_by", own.Report.Late.Round(time.Millisecond), "successor", nodeOf(to.ID))
	case health.DiskHangs:
		if n.leads() != nil && successor.Match < n.raft.LastIndex() {
			return nil // its disk may have stalled too, since its last report
		}
		n.log.Warn("this node's disk hangs: another node is to lead", "successor", nodeOf(to.ID))
	default:
		n.link.Yield(time.Now())
		if own.Condition != health.SlowDisk {
			n.link.LosePackets() // until a large message proves otherwise
		}
		n.log.Warn("this node holds up all writes: another node is to lead",
			"reason", own.Reason, "successor", nodeOf(to.ID))
	}
	if l := n.leads(); l != nil && l.term == h.term && own.Condition != health.Stalled {
		if own.Condition != health.LosesPackets {
			return l.transfer(l.ctx, to)
		}
		ctx, cancel := context.WithTimeout(l.ctx, n.timeout/4) // a large entry may be stuck
		defer cancel()
		if l.transfer(ctx, to) == nil {
			return nil
		}
	}
	// The successor cannot get the rest of the log, so it has to win without this node's vote. Raft's rules for votes
	// keep every committed entry, and the nodes send their other batches again.
	ctx, cancel := context.WithTimeout(n.ctx, n.timeout)
	defer cancel()
	return n.raft.HandOver(ctx, to)
}
