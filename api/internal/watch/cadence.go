package watch

import (
	"time"

	"conclave/fsm"
)

// Counts are sent at most every countPeriodEach times the number of followers, within these bounds. Each update
// costs a system call for each follower, which is most of what a large poll costs.
const (
	minCountPeriod  = 100 * time.Millisecond
	maxCountPeriod  = time.Second
	countPeriodEach = 2 * time.Millisecond
)

// Withheld events are sent before their interval is over if so many bytes of changes, or of whole values, have come
// since. Otherwise the ring might drop them, and messages would be lost.
const (
	maxWithheldChanges = 256 << 10
	maxWithheldBytes   = 4 << 20
)

// cadence wakes the followers of a feed that have the same interval at the same moments, so that they send the same
// revisions and can share the work. The feed's mu guards it.
type cadence struct {
	feed     *feed
	interval time.Duration // 0: events are not withheld
	members  int

	events         throttle
	waiting        map[*follower]struct{} // those with withheld events
	changes, bytes int                    // of the frames since the oldest of these events
	merged         mergeCache

	counts   throttle
	counting map[*follower]struct{} // those that want the peer count or a tally
}

// joinCadence and leaveCadence are called with mu held.
func (f *feed) joinCadence(w *follower, interval time.Duration) {
	c := f.cadences[interval]
	if c == nil {
		c = &cadence{feed: f, interval: interval, waiting: map[*follower]struct{}{}, counting: map[*follower]struct{}{}}
		c.events = throttle{feed: f, run: c.releaseEvents, idle: c.merged.clear}
		c.counts = throttle{feed: f, run: c.releaseCounts, idle: func() {}}
		f.cadences[interval] = c
	}
	c.members++
	w.cadence = c
}

func (f *feed) leaveCadence(w *follower) {
	c := w.cadence
	delete(c.waiting, w)
	delete(c.counting, w)
	if c.members--; c.members == 0 {
		c.events.stop()
		c.counts.stop()
		delete(f.cadences, c.interval)
	}
}

// changed is called after the feed has read new frames, or a new policy.
func (c *cadence) changed(frames []*fsm.Frame) {
	if len(c.counting) > 0 {
		c.counts.request()
	}
	if len(c.waiting) == 0 {
		c.changes, c.bytes = 0, 0
		return
	}
	for _, f := range frames {
		c.changes, c.bytes = c.changes+f.ChangedSize(), c.bytes+f.Size()
	}
	if c.changes > maxWithheldChanges || c.bytes > maxWithheldBytes {
		c.releaseEvents()
	} else {
		c.events.request()
	}
}

func (c *cadence) releaseEvents() (pause time.Duration) {
	c.merged.clear()
	for w := range c.waiting {
		w.due = max(w.due, c.feed.rev)
		w.watcher.Wake(nil)
	}
	clear(c.waiting)
	c.changes, c.bytes = 0, 0
	return c.interval
}

func (c *cadence) releaseCounts() (pause time.Duration) {
	now, current := c.feed.sharedCounts(time.Now())
	c.counts.requested = !current
	for w := range c.counting {
		w.counts = now
		w.watcher.Wake(nil)
	}
	byCrowd := time.Duration(len(c.feed.followers)) * countPeriodEach
	return max(c.interval, minCountPeriod, min(byCrowd, maxCountPeriod))
}

// throttle runs a function as soon as it is requested, but not during the pause that its last run has asked for. The
// feed's mu guards it, and is held while the functions run.
type throttle struct {
	feed *feed
	run  func() (pause time.Duration)
	idle func() // called when a pause has ended without a request

	pause     *time.Timer // nil outside a pause
	requested bool
}

func (t *throttle) request() {
	if t.requested = t.pause != nil; !t.requested {
		t.pause = time.AfterFunc(t.run(), t.endPause)
	}
}

func (t *throttle) endPause() {
	t.feed.mu.Lock()
	defer t.feed.mu.Unlock()
	if t.pause = nil; t.requested {
		t.request()
	} else {
		t.idle()
	}
}

func (t *throttle) stop() {
	if t.requested = false; t.pause != nil {
		t.pause.Stop()
	}
}
