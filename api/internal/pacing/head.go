package pacing

import "conclave/fsm"

// underWay is how many deliveries a webhook makes at once. No more than that wait for a receiver that keeps up.
const underWay = 16

// head is the older part of a backlog, which shows whether waiting helps. The size of the whole backlog does not: ends
// from elsewhere can hide the receiver's progress, and new notices can come and go beside old ones that always fail.
type head struct {
	newest  uint64 // the number of its last notice
	waiting int    // how many of its notices were left
	counts  fsm.Deliveries
}

// follow reports whether the receiver has taken a notice of the head since the last call. The head then grows to the
// whole backlog if renew is set, or if the newer notices form a queue of their own.
func (h *head) follow(w *fsm.Webhook, renew bool) (hasShrunk bool) {
	all, _ := w.Outbox()
	newer, newest := 0, h.newest
	w.Waiting(h.newest, func(n *fsm.Notice) bool {
		newer, newest = newer+1, n.Number
		return true
	})
	left, dropped := all-newer, int(w.Counts.Full-h.counts.Full)
	hasShrunk = w.Counts.Delivered > h.counts.Delivered && left+dropped < h.waiting
	h.waiting, h.counts = left, w.Counts
	if renew || newer > min(left, underWay) {
		h.newest, h.waiting = newest, all
	}
	return hasShrunk
}
