package fsm

import (
	"cmp"
	"slices"

	"conclave/access"
)

// Backlog is what waits in a webhook's outbox, in bytes, as the end of one room would find it.
type Backlog struct {
	Webhook     string
	Waiting     int
	FinalStates int // the part of Waiting in notices of NoticeEnded
	OfTenant    int // what the room's tenant has in the outbox
	Capacity    int // how much may wait beside the other outboxes
}

// Backlogs returns those of the webhooks that would collect the final state of a session, sorted by name. adds
// estimates the bytes that its end would add to all outboxes together.
func (v *View) Backlogs(ses *Session) (all []Backlog, adds int) {
	s := v.s
	s.webhooks.scan("", "", func(_ string, w *Webhook) bool {
		if !access.Fits(w.Settings.Rooms, ses.Room) {
			return true
		}
		for _, t := range w.Settings.Events {
			if t == NoticeEnded || t == NoticeKeyEnded || t == NoticeEmpty && ses.peers.len() > 0 {
				adds += 2*noticeHead + ses.held.Bytes
			}
		}
		if !slices.Contains(w.Settings.Events, NoticeEnded) {
			return true
		}
		o, c := &w.outbox, change{s: s}
		ofTenant, _ := o.tenants.sums.get(place("", cmp.Or(c.tenantOf(ses), noTenant)))
		// The largest outbox loses first, so each is sure of an equal share.
		shared, others := s.allOutboxesLimit(), s.outboxes.waitingBytes()-o.waitingBytes()
		all = append(all, Backlog{
			Webhook: w.Name, Waiting: o.waitingBytes(), FinalStates: o.finalBytes, OfTenant: ofTenant,
			Capacity: min(s.outboxLimit(w), max(shared-others, shared/s.webhooks.len())),
		})
		return true
	})
	return all, adds
}

func (s outboxSize) waitingBytes() int { return s.bytes - s.keptBytes }
