package fsm

import (
	"container/list"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"conclave/internal/ledger"
)

// ringBytes is how much every ring may hold. A ring may hold more if a snapshot of its session is larger. While a
// client receives a snapshot, new events arrive; if its link can keep up at all, they have fewer bytes than the
// snapshot. So the client finds all of them in the ring.
const ringBytes = 1 << 20

// A burst of small changes to a large value would overflow a ring before any watcher could read it, although it is
// only a few bytes for watchers that take deltas. So the unchanged parts of values do not count while frames are
// younger than burstTime, in ms of cluster time, and have no more than burstBytes together.
const (
	burstTime  = 10_000
	burstBytes = 16 << 20
)

// Ring has the recent frames of one session, for watchers and for clients that come back. The machine appends frames,
// and any goroutine may read. Rings are not part of the replicated state. After a restart, a restored snapshot or a
// long silence a ring is empty, and its floor is the revision of the last event.
type Ring struct {
	session string
	machine *Machine // counts its memory; may be nil

	lastUnlisting atomic.Uint64 // see LastUnlisting; stored before the frame's view is published

	// The machine's mu guards these.
	asRecent, asTail ledger.Entry[*Ring] // its place in the pools of idleRings; at most one is held
	holder           string              // see RoomFrame.Holder
	newestAt         int64               // cluster time of the newest frame
	lasting          bool                // its session is persistent
	inQueue          *list.Element       // in idleRings.toCompact, or nil
	compactAt        int64               // cluster time of its turn in that queue
	inEnded          *list.Element       // in idleRings.ended, or nil
	overhead         int                 // bytes that it counts besides its frames

	mu       sync.RWMutex
	slots    []slot // oldest first
	floor    uint64
	total    int64      // bytes ever appended
	changed  int64      // the part of total that was not unchanged: see Frame.ChangedSize
	events   int        // in the slots
	replaced int        // bytes of the replaced values that the slots keep
	index    *ringIndex // nil until somebody reads the history
	activity activity
	closed   bool
	restored bool
	last     *Session // as it has ended; nil before

	saved        int    // the sum over the slots
	compactedRev uint64 // up to this revision, the frames are as compact as they can be
}

// slot is a frame with the number of bytes that were appended before it, and the cluster time at which it came.
type slot struct {
	frame  *Frame
	before int64
	at     int64

	changedBefore int64
	saved         int // the memory that the frame saves by being compact; 0 if it may be filled
}

func newRing(session string, floor uint64) *Ring {
	r := &Ring{session: session, floor: floor}
	r.asRecent.Value, r.asTail.Value = r, r
	return r
}

// Session returns the id of the session.
func (r *Ring) Session() string { return r.session }

// Floor returns the revision of the newest event that was dropped. A watcher that has seen this one, or a later one,
// can continue without a gap.
func (r *Ring) Floor() uint64 {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.floor
}

// After returns the frames with a revision above after and up to upTo, the oldest first. ok is false if some of them
// were dropped. It returns at least one frame, and no more when they have maxBytes; then more is true.
func (r *Ring) After(after, upTo uint64, maxBytes int) (frames []*Frame, more, ok bool) {
	frames, compact, more, ok := r.between(after, upTo, maxBytes)
	if compact {
		r.expand(frames[0].Rev, frames[len(frames)-1].Rev)
	}
	for _, f := range frames { // without mu, for which the machine may wait
		f.fill()
	}
	return frames, more, ok
}

// between is After without Frame.fill. compact reports whether some of the frames are counted as compact.
func (r *Ring) between(after, upTo uint64, maxBytes int) (frames []*Frame, compact, more, ok bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if after < r.floor {
		return nil, false, false, false
	}
	from := r.first(after)
	to := r.first(upTo)
	if from >= to {
		return nil, false, false, true
	}
	start := r.before(from)
	end := from + 1
	for end < to && r.before(end+1)-start <= int64(maxBytes) {
		end++
	}
	frames = make([]*Frame, 0, end-from)
	for _, s := range r.slots[from:end] {
		frames = append(frames, s.frame)
		compact = compact || s.saved > 0
	}
	return frames, compact, end < to, true
}

// Backlog returns about how many bytes the frames after a revision have on the wire.
func (r *Ring) Backlog(after uint64) int {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return int(r.total - r.before(r.first(after)))
}

// ChangedBacklog is Backlog for a watcher that takes deltas.
func (r *Ring) ChangedBacklog(after uint64) int {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if i := r.first(after); i < len(r.slots) {
		return int(r.changed - r.slots[i].changedBefore)
	}
	return 0
}

// memory returns about how many bytes of memory the frames take when they are watched. Then each event is there three
// times: as a value, encoded by itself, and encoded in its frame. It also takes 640 bytes more than it has on the wire.
// Compact frames take less: see ring_compaction.go.
func (r *Ring) memory() int {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return 2*int(r.total-r.before(0)) + filledEventBytes*r.events + r.replaced + r.indexBytes() - r.saved + r.overhead
}

// Closed reports whether nothing will be appended any more: the session has ended, as its last frame says, or restored
// is true and another state has replaced it.
func (r *Ring) Closed() (closed, restored bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.closed, r.restored
}

// Last returns the session as it has ended, or nil if it has not.
func (r *Ring) Last() *Session {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.last
}

// end notes the last state of the session, before its last frame is appended.
func (r *Ring) end(last *Session) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last = last
}

// first returns the index of the first frame after a revision.
func (r *Ring) first(after uint64) int {
	n := len(r.slots)
	if n == 0 || r.slots[n-1].frame.Rev <= after {
		return n
	}
	return sort.Search(n, func(i int) bool { return r.slots[i].frame.Rev > after })
}

// before returns how many bytes were appended before the frame at an index.
func (r *Ring) before(i int) int64 {
	if i == len(r.slots) {
		return r.total
	}
	return r.slots[i].before
}

// append adds a frame that comes at a cluster time, and drops the oldest beyond most bytes, or beyond ringBytes if that
// is more. The newest one stays whatever its size.
func (r *Ring) append(f *Frame, now int64, most int, last bool) {
	most = max(most, ringBytes)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.slots = append(r.slots, slot{frame: f, before: r.total, at: now, changedBefore: r.changed})
	size := f.Size()
	kept, unchanged := f.replacedBytes()
	r.total, r.changed, r.replaced = r.total+int64(size), r.changed+int64(size-unchanged), r.replaced+kept
	r.events += f.count()
	r.activity.count(f)
	r.dropWhile(func(s slot) bool {
		bytes := r.total - s.before
		burst := r.changed-s.changedBefore <= int64(most) && bytes <= burstBytes && s.at >= now-burstTime
		return bytes > int64(most) && !burst
	})
	r.closed = r.closed || last
}

// oldestAt returns the cluster time of the oldest frame. The ring must have one.
func (r *Ring) oldestAt() int64 {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.slots[0].at
}

// dropBefore drops the frames that came before a cluster time, but not the newest one.
func (r *Ring) dropBefore(at int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dropWhile(func(s slot) bool { return s.at < at })
}

// dropWhile drops the oldest frames, but not the newest one. Callers hold mu.
func (r *Ring) dropWhile(old func(slot) bool) {
	drop, events := 0, r.events
	for ; drop < len(r.slots)-1 && old(r.slots[drop]); drop++ {
		kept, _ := r.slots[drop].frame.replacedBytes()
		r.events, r.replaced = r.events-r.slots[drop].frame.count(), r.replaced-kept
		r.saved -= r.slots[drop].saved
	}
	if drop == 0 {
		return
	}
	r.floor = r.slots[drop-1].frame.Rev
	r.noteDropped(events - r.events)
	clear(r.slots[:drop])
	r.slots = r.slots[drop:]
	if 4*len(r.slots) < cap(r.slots) {
		r.slots = slices.Clone(r.slots)
	}
}

// dropFrames drops all frames. A reader that has seen the last one can still go on.
func (r *Ring) dropFrames() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := len(r.slots); n > 0 {
		r.floor, r.slots, r.events, r.replaced, r.saved = r.slots[n-1].frame.Rev, nil, 0, 0, 0
	}
	r.index = nil
}

// keepTail drops all but the newest frames, which have at most so many bytes together.
func (r *Ring) keepTail(bytes int64) {
	r.mu.Lock()
	r.dropWhile(func(s slot) bool { return r.total-s.before > bytes })
	tooLarge := r.total-r.before(0) > bytes
	r.mu.Unlock()
	if tooLarge {
		r.dropFrames()
	}
}

func (r *Ring) close(restored bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed, r.restored = true, restored
}
