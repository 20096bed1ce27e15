package fsm

// Next returns the revision of the first frame after a revision, or 0 if there is none yet. ok is false if such frames
// were dropped. Unlike After, it decodes nothing, so it is cheap to ask many rings which of them comes first.
func (r *Ring) Next(after uint64) (rev uint64, ok bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if after < r.floor {
		return 0, false
	}
	if i := r.first(after); i < len(r.slots) {
		return r.slots[i].frame.Rev, true
	}
	return 0, true
}

// FramesAfter returns how many frames the ring has after a revision.
func (r *Ring) FramesAfter(rev uint64) int {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return len(r.slots) - r.first(rev)
}
