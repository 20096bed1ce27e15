package fsm

import (
	"slices"

	"conclave/access"
)

// Backlog is how much of a webhook's outbox the final states take that still wait for its receiver. Other notices are
// left out, because users can cause them at will.
type Backlog struct {
	Webhook   string
	Bytes     int
	Capacity  int    // how many of these bytes the outbox can hold beside the other outboxes
	Delivered uint64 // see Deliveries
}

// Backlogs returns those of the webhooks that would now send the final state of a room, sorted by name.
func (v *View) Backlogs(room string) (all []Backlog) {
	s := v.s
	s.webhooks.scan("", "", func(_ string, w *Webhook) bool {
		if w.Paused || !access.Fits(w.Settings.Rooms, room) || !slices.Contains(w.Settings.Events, NoticeEnded) {
			return true
		}
		// The largest outbox loses first, so each is sure of an equal share.
		shared, others := s.allOutboxesLimit(), s.outboxes.bytes-s.outboxes.keptBytes-(w.outbox.bytes-w.outbox.keptBytes)
		capacity := min(s.outboxLimit(w), max(shared-others, shared/s.webhooks.len()))
		if slices.Contains(w.Settings.Events, NoticeEmpty) {
			capacity /= 2 // the end of a running call sends its state twice
		}
		all = append(all, Backlog{w.Name, w.outbox.finalBytes, capacity, w.Counts.Delivered})
		return true
	})
	return all
}

// FinalStateBytes returns about how many bytes the end of a session adds to an outbox, at most.
func (s *Session) FinalStateBytes() int { return 2*noticeHead + s.held.Bytes }
