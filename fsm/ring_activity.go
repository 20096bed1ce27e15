package fsm

// activitySlot is the length of a slot of activity, in ms.
const activitySlot = 10_000

// activity counts the frames of about the last minute, by wall time. It is for display, and no part of the state.
type activity struct {
	newest int64     // the number of the slot of counts[0]
	counts [6]uint32 // the newest slot first
}

// at returns the activity as of a wall time. If the clock has gone back by more than a minute, it begins again.
func (a activity) at(wall int64) activity {
	moved := activity{newest: wall / activitySlot}
	switch passed, slots := moved.newest-a.newest, int64(len(a.counts)); {
	case passed <= -slots || passed >= slots:
	case passed <= 0:
		return a
	default:
		copy(moved.counts[passed:], a.counts[:])
	}
	return moved
}

func (a *activity) count(f *Frame) {
	if f.count() > 0 {
		*a = a.at(f.wall())
		a.counts[0]++
	}
}

// Writes returns how many revisions the session has had in the 50 to 60 seconds before a wall time in Unix ms.
func (r *Ring) Writes(wall int64) (n int) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for _, count := range r.activity.at(wall).counts {
		n += int(count)
	}
	return n
}
