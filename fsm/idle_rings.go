package fsm

import "conclave/internal/ledger"

// idleTime is how long a ring without new frames keeps its old ones, in ms of cluster time. It is
// the longest grace of a peer: a peer that comes back within it finds in the ring what it missed. Most rooms are
// silent. Smaller rings for all rooms would hurt the busy ones.
const idleTime = 10 * 60 * 1000

// maxIdleDropped is how many rings one publication empties at most. So applying never waits long for
// many rooms that became idle together.
const maxIdleDropped = 1024

// minFrameBytes is how many bytes of frames all rings together may always hold. If they hold more than they may, those
// that get new frames keep the old ones only for readTime, in ms of cluster time, so that the watchers can read them.
const readTime = 1000

var minFrameBytes = 64 << 20 // a variable so that tests can lower it

// The ring of a persistent session keeps its last frames after idleTime, so that an operator can still see who did what.
// These tails have at most tailBytes each, and together an eighth of what all frames may have, up to maxTailsBytes.
const (
	tailBytes     = 16 << 10
	maxTailsBytes = 64 << 20
)

// idleRings finds rings to empty. Most rooms of a large installation are idle, and the frames of
// a room take as much memory as its state.
type idleRings struct {
	recent ledger.Pool[*Ring] // those that hold frames; the oldest has been idle for longest
	tails  ledger.Pool[*Ring] // idle ones that keep their last frames
}

// limit sets how many bytes all frames may have.
func (q *idleRings) limit(most int) {
	q.recent.Max, q.tails.Max = most, min(most/8, maxTailsBytes)
	q.recent.History, q.tails.History = true, true
}

// appended notes that a ring got a frame at a cluster time.
func (q *idleRings) appended(r *Ring, now int64) {
	q.tails.Remove(&r.asTail)
	r.newestAt = now
	q.recent.Set(&r.asRecent, r.holder, r.memory())
}

// drop removes a ring from the pools.
func (q *idleRings) drop(r *Ring) {
	q.recent.Remove(&r.asRecent)
	q.tails.Remove(&r.asTail)
}

// givesWay reports whether a ring must do without its older frames: all frames have too many bytes, and either nobody
// holds more than the ring's holder, or it would not be enough if the largest holder had nothing.
func (q *idleRings) givesWay(r *Ring) bool {
	if q.recent.Used() <= q.recent.Max {
		return false
	}
	_, largest := q.recent.Largest()
	return q.recent.UsedBy(r.holder) >= largest || q.recent.Used()-largest > q.recent.Max
}

// dropIdleFrames empties the rings that have had no new frame for idleTime. While all frames have too many bytes, it
// also empties others.
func (q *idleRings) dropIdleFrames(now int64) {
	for range maxIdleDropped {
		r := q.nextToEmpty(now)
		if r == nil {
			return
		}
		if q.drop(r); r.lasting {
			r.keepTail(tailBytes)
			q.tails.Reserve(&r.asTail, r.holder, r.memory(), (*Ring).dropFrames)
		} else {
			r.dropFrames()
		}
	}
}

func (q *idleRings) nextToEmpty(now int64) *Ring {
	ofLargest, _ := q.recent.Largest()
	for _, e := range [...]*ledger.Entry[*Ring]{ofLargest, q.recent.Oldest()} {
		if e != nil && (e.Value.newestAt+idleTime <= now || e.Value.newestAt+readTime <= now && q.givesWay(e.Value)) {
			return e.Value
		}
	}
	return nil
}
