package cluster

import (
	"time"

	"conclave/fsm"
	"conclave/internal/admission"
)

// WriteGate returns the gate that tells package api which writes this node has time for.
func (n *Node) WriteGate() *admission.Gate { return &n.env.gate }

// reportOpen tells the gate about the commands without an outcome. The caller holds mu.
func (b *batcher) reportOpen() {
	open := b.queuedCommands
	var deadline time.Time // the earliest
	note := func(d time.Time) {
		if deadline.IsZero() || d.Before(deadline) {
			deadline = d
		}
	}
	for _, sent := range b.inflight {
		if len(sent.commands) > 0 {
			open += len(sent.commands)
			note(sent.deadline)
		}
	}
	for _, lanes := range [...][]*Lane{b.small, b.large} {
		if len(lanes) > 0 {
			note(lanes[0].queue[0].deadline)
		}
	}
	b.gate.SetOpen(open, deadline.Add(-b.deadline))
}

// reportChanges tells the gate which tenants and rooms were written. Their people are spread over the nodes, so this
// node's own writes do not show how busy they are.
func (b *batcher) reportChanges(p *fsm.Published) {
	if !b.gate.Alert() {
		return
	}
	now := time.Now()
	for i := range p.Batches {
		if o := &p.Batches[i]; o.Node != b.self.Node {
			for _, use := range o.Tenants {
				b.gate.Wrote(now, use.Tenant, use.Writes)
			}
		}
	}
	if !b.gate.Overloaded(now) {
		return
	}
	for i := range p.Changed {
		room := p.Changed[i].Room
		b.gate.Changed(now, p.View.TenantOf(room), room)
	}
}
