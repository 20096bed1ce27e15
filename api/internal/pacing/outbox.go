package pacing

import (
	"time"

	"conclave/fsm"
)

// Waiting is pointless once a backlog has not shrunk for so long.
const (
	failingFor = 5 * time.Second  // if the receiver fails; below the clients' timeouts
	silentFor  = 15 * time.Second // otherwise; the receiver's time for a response
)

// outbox is what a node knows of one webhook's outbox. Pacer.mu guards all but turn.
type outbox struct {
	turn    chan struct{} // is full while the first request of the queue waits
	pending int           // the bytes of the ends that have passed, and are not applied yet

	lowest   int       // the shortest backlog since an end last fitted
	lowestAt time.Time // zero if none has had to wait since then
}

// admits reports whether an end that adds some bytes may pass now. behind says that others wait before it.
func (o *outbox) admits(b fsm.Backlog, bytes, nodes int, behind bool) bool {
	// Every other node may let as much pass at the same time. A huge state only needs half of the outbox.
	coming := nodes*o.pending + min(nodes*bytes, b.Capacity/2)
	free := b.Capacity - b.Waiting - coming
	switch {
	case b.OfTenant < b.Waiting/4 && free >= b.Capacity/16:
		return true // another tenant has caused the backlog
	case behind:
		return false
	case free >= b.Capacity/8: // that is left for the ends that cannot wait
	case b.FinalStates+coming <= b.Capacity/4: // users can fill the rest at will, and then lose their own notices
	default:
		return o.isStuck(b)
	}
	o.lowestAt = time.Time{}
	return true
}

func (o *outbox) isStuck(b fsm.Backlog) bool {
	if o.lowestAt.IsZero() || b.Waiting < o.lowest && !b.Failing { // drops shorten it too
		o.lowest, o.lowestAt = b.Waiting, time.Now()
	}
	if b.Failing {
		return time.Since(o.lowestAt) >= failingFor
	}
	return time.Since(o.lowestAt) >= silentFor
}
