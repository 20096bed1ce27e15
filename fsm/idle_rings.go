package fsm

import "container/list"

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
	order list.List // of *Ring: those that hold frames, longest idle first
	bytes int       // of all their frames

	tails      list.List // of *Ring: idle ones that keep their last frames, longest idle first
	tailsBytes int
}

// appended notes that a ring got a frame at a cluster time.
func (q *idleRings) appended(r *Ring, now int64) {
	if r.isTail {
		q.drop(r)
	}
	size := r.memory()
	q.bytes += size - r.size
	r.size = size
	if r.newestAt = now; r.place == nil {
		r.place = q.order.PushBack(r)
		return
	}
	q.order.MoveToBack(r.place)
}

// drop removes a ring from the list.
func (q *idleRings) drop(r *Ring) {
	switch {
	case r.isTail:
		q.tails.Remove(r.place)
		q.tailsBytes -= r.size
	case r.place != nil:
		q.order.Remove(r.place)
		q.bytes -= r.size
	}
	r.place, r.size, r.isTail = nil, 0, false
}

// dropIdleFrames empties the rings that have had no new frame for idleTime. While all frames have
// more than most bytes, it also empties others: those that have had no new frame for longest.
func (q *idleRings) dropIdleFrames(now int64, most int) {
	for range maxIdleDropped {
		first := q.order.Front()
		if first == nil {
			return
		}
		r := first.Value.(*Ring)
		if r.newestAt+idleTime > now && (q.bytes <= most || r.newestAt+readTime > now) {
			return
		}
		if q.drop(r); r.lasting {
			q.keepTail(r, min(most/8, maxTailsBytes))
		} else {
			r.dropFrames()
		}
	}
}

// keepTail cuts a ring down to its tail. While all tails have more than most bytes, it drops the oldest.
func (q *idleRings) keepTail(r *Ring, most int) {
	r.keepTail(tailBytes)
	r.place, r.size, r.isTail = q.tails.PushBack(r), r.memory(), true
	for q.tailsBytes += r.size; q.tailsBytes > most; {
		oldest := q.tails.Front().Value.(*Ring)
		q.drop(oldest)
		oldest.dropFrames()
	}
}
