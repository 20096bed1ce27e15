package fsm

import (
	"container/list"
	"slices"

	"conclave/internal/ledger"
)

// idleTime is how long a ring without new frames keeps its old ones, in ms of cluster time. It is
// the longest grace of a peer: a peer that comes back within it finds in the ring what it missed. Most rooms are
// silent. Smaller rings for all rooms would hurt the busy ones.
const idleTime = 10 * 60 * 1000

// maxIdleDropped is how many rings one publication empties at most. So applying never waits long for
// many rooms that became idle together.
const maxIdleDropped = 1024

// When the rings together exceed their limit, the oldest frames are evicted, an eighth of their time span at once.
// A frame stays at least for readTime, in ms of cluster time, so that the watchers can read it.
const (
	agePart  = 8
	readTime = 1000
)

// minFrameBytes is how many bytes of frames all rings together may always hold.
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

	toCompact list.List // of the rings that have frames to compact, in the order of their compactAt

	ended list.List // of EndedSession, in the order of their ends; their rings are in recent
	lost  uint64    // the latest end of a session that may be missing from ended

	restUntil int64 // if dropExcess finds nothing old enough to evict, it pauses until this cluster time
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
	q.compactLater(r, now)
	q.recent.Set(&r.asRecent, r.holder, r.memory())
}

// drop removes a ring from the pools.
func (q *idleRings) drop(r *Ring) {
	q.cancelCompaction(r)
	q.recent.Remove(&r.asRecent)
	q.tails.Remove(&r.asTail)
}

// dropIdleFrames empties the rings that have had no new frame for idleTime.
func (q *idleRings) dropIdleFrames(now int64) {
	for range maxIdleDropped {
		oldest := q.recent.Oldest()
		if oldest == nil || oldest.Value.newestAt+idleTime > now {
			return
		}
		q.empty(oldest.Value)
	}
}

// empty drops the frames of a ring, except for the tail of a persistent session.
func (q *idleRings) empty(r *Ring) {
	q.drop(r)
	q.forgetEnded(r)
	if !r.lasting {
		r.dropFrames()
		return
	}
	r.keepTail(tailBytes)
	q.tails.Reserve(&r.asTail, r.holder, r.memory(), (*Ring).dropFrames)
}

// dropExcess evicts old frames while the rings together exceed their limit. It starts with the largest holder. It
// evicts from the others only if no holder is large, or if emptying the largest would not free enough.
func (q *idleRings) dropExcess(now int64) {
	for q.recent.Used() > q.recent.Max && now >= q.restUntil {
		if q.shorten(q.recent.OfLargest(), now) {
			continue
		}
		_, largest := q.recent.Largest()
		if q.recent.Used()-largest <= q.recent.Max || !q.shorten(slices.Collect(q.recent.All), now) {
			q.restUntil = now + readTime/agePart
		}
	}
}

// shorten evicts the frames in the oldest 1/agePart of the time that the given rings span. It returns false if they
// span no more than readTime. Each call shortens the span by a fixed part, so calls are rare, and need no index.
func (q *idleRings) shorten(rings []*Ring, now int64) bool {
	var span int64
	for _, r := range rings {
		span = max(span, now-r.oldestAt())
	}
	if span <= readTime {
		return false
	}
	before := now - max(span-span/agePart, readTime)
	for _, r := range rings {
		switch {
		case r.newestAt < before:
			q.empty(r)
		case r.oldestAt() < before:
			r.dropBefore(before)
			q.recent.Resize(&r.asRecent, r.memory())
		}
	}
	return true
}
