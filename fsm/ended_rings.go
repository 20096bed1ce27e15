package fsm

import "slices"

// The frames of a session stay for endedTime after its end, in ms of cluster time, so that a reader of many rooms that
// resumes misses none. They count towards the memory of all rings, and give way like any others.
const endedTime = 60_000

// endedRingBytes is the memory of an ended session's ring without its frames.
const endedRingBytes = 1 << 10

// EndedSession is a session that has ended recently.
type EndedSession struct {
	Room           string
	Started, Ended uint64 // the revisions of its first and its last frame
	Ring           *Ring  // it may drop its frames at any time
}

// EndedAfter returns the sessions that have ended after a revision and whose frames are still kept, in the order of
// their ends. Of the sessions that have ended up to the revision lost, some may be missing.
func (m *Machine) EndedAfter(rev uint64) (sessions []EndedSession, lost uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for at := m.idle.ended.Back(); at != nil && at.Value.(EndedSession).Ended > rev; at = at.Prev() {
		sessions = append(sessions, at.Value.(EndedSession))
	}
	slices.Reverse(sessions)
	return sessions, m.idle.lost
}

// keepEnded keeps the frames of a ring whose last frame is f. It copies the ring, because that has the session's last
// state, which only its present watchers need.
func (q *idleRings) keepEnded(r *Ring, f *RoomFrame, now int64) {
	kept := newRing(r.session, 0)
	r.mu.RLock()
	kept.slots, kept.floor, kept.total, kept.changed = slices.Clone(r.slots), r.floor, r.total, r.changed
	kept.events, kept.replaced, kept.saved, kept.compactedRev = r.events, r.replaced, r.saved, r.compactedRev
	r.mu.RUnlock()
	kept.machine, kept.holder, kept.overhead = r.machine, r.holder, endedRingBytes
	kept.inEnded = q.ended.PushBack(EndedSession{f.Room, f.Last.StartedRev, f.Frame.Rev, kept})
	q.appended(kept, now)
}

// forgetEnded notes that a ring has no frames any more. It does nothing unless its session has ended.
func (q *idleRings) forgetEnded(r *Ring) {
	if r.inEnded != nil {
		q.lost = max(q.lost, q.ended.Remove(r.inEnded).(EndedSession).Ended)
		r.inEnded = nil
	}
}

// dropEnded empties the rings of the sessions that have ended at least endedTime ago, but at most so many.
func (q *idleRings) dropEnded(now int64, most int) {
	for ; most > 0 && q.ended.Len() > 0; most-- {
		r := q.ended.Front().Value.(EndedSession).Ring
		if r.newestAt+endedTime > now {
			return
		}
		q.empty(r)
	}
}

// closeEnded closes the rings of all ended sessions, because another state replaces theirs.
func (q *idleRings) closeEnded() {
	for at := q.ended.Front(); at != nil; at = at.Next() {
		at.Value.(EndedSession).Ring.close(true)
	}
}
