package pacing

import (
	"cmp"

	"conclave/fsm"
)

// outbox is what a node knows of one webhook's outbox. Pacer.mu guards all but turn.
type outbox struct {
	webhook string
	turn    chan struct{} // is full while the first request of the queue waits
	pending int           // the bytes of the ends that have passed, and are not applied yet

	began int // the backlog when an end first had to wait; 0 if none has since one last fitted
}

// standing is the position of a request in an outbox's queue.
type standing int

const (
	first   standing = iota // nobody waits before it
	behind                  // others wait before it
	overdue                 // its wait is over, so it passes now or is refused
)

// admits reports whether an end that adds some bytes may pass now. The last eighth of the outbox is for the ends that
// cannot wait. An overdue end may use half of that, or the space that deliveries have freed since the waiting began. So
// a batch never takes the whole reserve, and an outbox that was fuller already still admits ends while it drains.
func (o *outbox) admits(b fsm.Backlog, bytes, nodes int, at standing) bool {
	// Every other node may let as much pass at the same time. A huge state only needs half of the outbox.
	coming := nodes*o.pending + min(nodes*bytes, b.Capacity/2)
	free := b.Capacity - b.Waiting - coming
	switch {
	case b.OfTenant < b.Waiting/4 && free >= b.Capacity/32:
		return true // another tenant has caused the backlog
	case at == overdue && free >= b.Capacity/16:
		return true
	case at == overdue && free >= b.Capacity/64 && b.Waiting+coming <= o.began:
		return true
	case at == behind:
		return false
	case free >= b.Capacity/8:
	case b.FinalStates+coming <= b.Capacity/4: // users can fill the rest at will, and then lose their own notices
	default:
		o.began = cmp.Or(o.began, b.Waiting)
		return false
	}
	o.began = 0
	return true
}
