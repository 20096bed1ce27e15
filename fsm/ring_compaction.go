package fsm

import "math"

// Watchers read a frame within moments. After that, only a client that resumes needs it, and the Event and the encoding
// of a put, which take two thirds of its memory, can be made again from its entry. So the ring replaces a frame of puts
// by a compact copy. It never changes the frame itself, which readers may still use.
//
// A reader fills the compact frame, and shares it with later readers. It then counts in full until it is replaced again.

const (
	// compactTime is the age from which frames are replaced, and how often that happens in one ring, in ms of cluster time.
	compactTime = 2000

	// maxCompacted is about how many events of a ring one turn looks at. A publication has as many, plus twice those
	// that it has appended.
	maxCompacted = 4096
)

// These estimate the memory of the parts of frames.
const (
	filledEventBytes = 800 // besides twice its size on the wire: see Ring.memory
	frameBytes       = 192 // with its slot, and the unused capacity of the slots
	unfilledBytes    = 80
	storedBytes      = 24
	wholeEntryBytes  = 224
	deltaBytes       = 640 // a Replaced with its Entry and the head of its encoding
)

// compact returns a copy of a frame without events and encodings, and how much memory that saves. It returns nil if the
// frame has other events than puts, because those keep a part of the frame's encoding.
func (f *Frame) compact() (_ *Frame, saved int) {
	u := f.parts()
	if len(u.puts) == 0 || len(u.others) > 0 {
		return nil, 0
	}
	small, bytes := &Frame{Rev: f.Rev, Policy: f.Policy}, frameBytes
	puts := small.only[:]
	if len(u.puts) > 1 {
		puts = make([]stored, len(u.puts))
		small.several = &unfilled{puts: puts}
		bytes += unfilledBytes + storedBytes*len(puts)
	}
	for i, put := range u.puts {
		// A store leaves the entry of a hot key whole, and one with long names.
		if w := put.entry.whole(); w != nil && size(w.Key, w.Value) <= maxPackedBytes {
			put.entry = packWithin(w.store, &w.Entry, math.MaxUint8)
		}
		puts[i] = put
		bytes += put.memory()
	}
	return small, max(1, 2*f.Size()+filledEventBytes*len(puts)-bytes)
}

// memory returns about how much memory a put takes, without the value that it has replaced.
func (s stored) memory() int {
	bytes := s.entry.length(0)
	if w := s.entry.whole(); w != nil {
		bytes = wholeEntryBytes + size(w.Key, w.Value) + len(w.By.User) + len(w.By.Ref) + len(w.Address)
	}
	if s.replaced != nil { // its delta stays, because it takes long to compute
		bytes += deltaBytes + bytes - s.replaced.unchanged
	}
	return bytes + bytes/16 // allocations are rounded up
}

// compact replaces the frames that came up to a cluster time, until it has used up a budget of events. It returns the
// rest of the budget, and whether it has reached the end of the ring.
func (r *Ring) compact(upTo int64, budget int) (left int, done bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := r.first(r.compactedRev); i < len(r.slots); i++ {
		s := &r.slots[i]
		if s.at > upTo || budget <= 0 {
			return budget, false
		}
		budget--
		r.compactedRev = s.frame.Rev
		if s.saved > 0 {
			continue
		}
		if small, saved := s.frame.compact(); small != nil {
			s.frame, s.saved = small, saved
			r.saved += saved
			budget -= small.count() - 1
		}
	}
	return budget, true
}

// expand counts the frames from one revision up to another in full again, because a reader is about to fill them.
func (r *Ring) expand(from, upTo uint64) {
	r.mu.Lock()
	before := r.saved
	for i := r.first(from - 1); i < len(r.slots) && r.slots[i].frame.Rev <= upTo; i++ {
		r.saved -= r.slots[i].saved
		r.slots[i].saved = 0
	}
	r.compactedRev = min(r.compactedRev, from-1)
	grown := r.saved < before
	r.mu.Unlock()
	if grown && r.machine != nil {
		r.machine.ringHasGrown(r)
	}
}

// ringHasGrown enforces the limit of all rings after a reader has expanded one. The next publication may be far off.
func (m *Machine) ringHasGrown(r *Ring) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if closed, _ := r.Closed(); closed {
		return
	}
	now := m.View().s.now
	m.idle.compactLater(r, now)
	m.idle.resize(r)
	m.idle.dropExcess(now)
}

// compactLater makes sure that a ring is in the queue for compaction.
func (q *idleRings) compactLater(r *Ring, now int64) {
	if r.inQueue == nil {
		r.inQueue, r.compactAt = q.toCompact.PushBack(r), now+compactTime
	}
}

func (q *idleRings) cancelCompaction(r *Ring) {
	if r.inQueue != nil {
		q.toCompact.Remove(r.inQueue)
		r.inQueue = nil
	}
}

// compactDue compacts the rings whose turn has come, within a budget of events.
func (q *idleRings) compactDue(now int64, budget int) {
	for budget > 0 && q.toCompact.Len() > 0 {
		r := q.toCompact.Front().Value.(*Ring)
		if r.compactAt > now {
			return
		}
		// A ring that is not done goes to the back, or its readers could keep all others waiting.
		left, done := r.compact(now-compactTime, maxCompacted)
		budget -= maxCompacted - left
		q.resize(r)
		q.cancelCompaction(r)
		if !done {
			q.compactLater(r, now)
		}
	}
}

// resize updates what a ring counts in its pool.
func (q *idleRings) resize(r *Ring) {
	switch {
	case r.asRecent.Held():
		q.recent.Resize(&r.asRecent, r.memory())
	case r.asTail.Held():
		q.tails.Reserve(&r.asTail, r.holder, r.memory(), (*Ring).dropFrames)
	}
}
