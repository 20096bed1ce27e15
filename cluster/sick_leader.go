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
func (v *vitals) relieveSickLeader() {
	self, step := string(v.self.ServerID()), v.timeout/4
	for v.sleep(step) {
		h, ok := v.healthOfTerm()
		if !ok || !v.leader.contact().Leads {
			continue
		}
		all := h.all()
		own := all.Of(self)
		lasted, changed := v.sickness.Observe(health.Check{
			Now: time.Now(), Step: step, Term: h.term, Commit: v.raft.CommitIndex(),
			Has: own.Condition, Needed: all.Needs(self),
		})
		if changed && own.Reason != "" {
			v.log.Warn("this leader is unhealthy", "reason", own.Reason)
		}
		if to, ok := all.Relief(self, lasted, v.timeout); ok {
			if err := v.yield(h.term, own, to); err != nil {
				v.log.Warn("transfer leadership", "error", err)
				v.sleep(v.timeout)
			}
			v.sickness.Tried()
		}
	}
}

// yield hands leadership over because of this node's own verdict.
func (v *vitals) yield(term uint64, own, successor health.Verdict) error {
	to, ok := v.members.byID(raft.ServerID(successor.ID))
	if !ok {
		return nil
	}
	switch own.Condition {
	case health.SlowMachine:
		v.lateness.Yield(time.Now(), own.Report.Late)
		v.log.Warn("this node gets too little processor time: another node is to lead",
			"timers_late_by", own.Report.Late.Round(time.Millisecond), "successor", nodeOf(to.ID))
	case health.DiskHangs:
		if v.leader.leads() != nil && successor.Match < v.raft.LastIndex() {
			return nil // its disk may have stalled too, since its last report
		}
		v.log.Warn("this node's disk hangs: another node is to lead", "successor", nodeOf(to.ID))
	default:
		v.linkHealth.Yield(time.Now())
		if own.Condition != health.SlowDisk {
			v.linkHealth.LosePackets() // until a large message proves otherwise
		}
		v.log.Warn("this node holds up all writes: another node is to lead",
			"reason", own.Reason, "successor", nodeOf(to.ID))
	}
	if l := v.leader.leads(); l != nil && l.term == term && own.Condition != health.Stalled {
		if own.Condition == health.LosesPackets { // the successor counts as unhealthy too, but the fault is here
			return l.transferTo(l.ctx, to, true)
		}
		return l.transfer(l.ctx, to)
	}
	// The successor cannot get the rest of the log, so it has to win without this node's vote. Raft's rules for votes
	// keep every committed entry, and the nodes send their other batches again.
	ctx, cancel := context.WithTimeout(v.ctx, v.timeout)
	defer cancel()
	return v.raft.HandOver(ctx, to)
}
