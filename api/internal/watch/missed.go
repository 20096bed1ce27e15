package watch

import (
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"conclave/fsm"
)

// A resumed stream uses the index if it has missed more than pullBytes, and at most maxMissed frames concern it.
// Building it costs about as much as resumesPerIndex streams that read all frames, so the first ones do without.
// Resumes come in bursts, so a feed keeps its index only for missedIndexTime.
const (
	maxMissed       = 64
	resumesPerIndex = 8
	missedIndexTime = 10 * time.Second
)

// missedIndex finds the frames of a ring that may concern a follower. When a node fails, thousands of followers resume
// on the others. If each of them read every frame that it has missed, the work would grow with the square of the crowd.
// The zero value is ready.
type missedIndex struct {
	mu       sync.Mutex
	resumes  int // since the last index was dropped
	expiry   *time.Timer
	ring     *fsm.Ring
	from, to uint64                // the index covers the revisions in (from, to]
	revs     map[interest][]uint64 // ascending; under everybody are the events that concern all followers
}

// everybody is the interest of the events that concern every follower.
var everybody = interest{class: math.MaxUint8}

// pullMissed sends a resumed follower the few frames of a stretch that concern it, and moves the cursor to its end.
// It does nothing if there are too many of them.
func (s *Stream) pullMissed(next stretch) error {
	if s.follower == nil || s.Cursor != s.resumedAt || s.ring.Backlog(s.Cursor) <= pullBytes {
		return nil
	}
	revs, ok := s.follower.feed.missed.find(s.ring, s.Cursor, next.last, s.interests())
	if closed, _ := s.ring.Closed(); !ok || closed { // the revisions after the end of a ring are in the next one
		return nil
	}
	var frames []*fsm.Frame
	bytes := 0
	for _, rev := range revs {
		one, _, ok := s.ring.After(rev-1, rev, math.MaxInt)
		if !ok {
			return nil
		}
		frames, bytes = append(frames, one...), bytes+one[0].Size()
	}
	if bytes > pullBytes {
		return nil
	}
	next.shared = false
	err := s.sendPart(frames, next)
	if err == nil {
		s.Cursor = next.last
	}
	return err
}

// find returns the revisions in (after, upTo] that may match the interests. ok is false if there is no index yet, if
// there are more than maxMissed, or if the ring has dropped some of the frames.
func (x *missedIndex) find(ring *fsm.Ring, after, upTo uint64, interests []interest) (revs []uint64, ok bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.resumes++; x.resumes <= resumesPerIndex || !x.extend(ring, upTo) || after < x.from {
		return nil, false
	}
	for _, in := range append(interests, everybody) {
		if in.prefix {
			in.name = firstSegment(in.name)
		}
		all := x.revs[in]
		first, _ := slices.BinarySearch(all, after+1)
		end, _ := slices.BinarySearch(all, upTo+1)
		if len(revs)+end-first > maxMissed {
			return nil, false
		}
		revs = append(revs, all[first:end]...)
	}
	slices.Sort(revs)
	return slices.Compact(revs), true
}

// extend adds the frames up to a revision. Callers hold mu.
func (x *missedIndex) extend(ring *fsm.Ring, upTo uint64) bool {
	if x.ring == nil {
		x.ring, x.from, x.revs = ring, ring.Floor(), map[interest][]uint64{}
		x.to, x.expiry = x.from, time.AfterFunc(missedIndexTime, x.forget)
	}
	if x.ring != ring {
		return false
	}
	if upTo <= x.to {
		return true
	}
	frames, _, ok := ring.After(x.to, upTo, math.MaxInt)
	for !ok { // the ring has dropped frames that the index lacks
		clear(x.revs)
		x.from = ring.Floor()
		frames, _, ok = ring.After(x.from, upTo, math.MaxInt)
	}
	for _, f := range frames {
		for _, e := range f.Events {
			if !eachInterest(e, func(in interest) { x.add(in, f.Rev) }) {
				x.note(everybody, f.Rev)
			}
		}
	}
	x.to = max(upTo, x.from)
	return true
}

// add notes an event under its name, and under the prefixes that find looks up.
func (x *missedIndex) add(in interest, rev uint64) {
	x.note(in, rev)
	if in.class.hasPatterns() {
		x.note(interest{in.class, "", "", true}, rev)
		x.note(interest{in.class, in.store, "", true}, rev)
		x.note(interest{in.class, in.store, firstSegment(in.name), true}, rev)
	}
}

func (x *missedIndex) note(in interest, rev uint64) {
	if revs := x.revs[in]; len(revs) == 0 || revs[len(revs)-1] != rev {
		x.revs[in] = append(revs, rev)
	}
}

func (x *missedIndex) forget() {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.expiry != nil {
		x.expiry.Stop()
	}
	x.resumes, x.expiry, x.ring, x.revs = 0, nil, nil, nil
}

// firstSegment returns a name up to and including its first slash, or "" if it has none.
func firstSegment(name string) string { return name[:strings.IndexByte(name, '/')+1] }
