package watch

import (
	"time"

	"conclave/fsm"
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
	round    countRound
	recount  bool // the counts may have changed since the round began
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
		c.requestCounts()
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

func (c *cadence) requestCounts() {
	c.recount = true
	c.counts.request()
}

// releaseCounts gives the newest counts to the next followers of the round. It begins a round if there is none.
func (c *cadence) releaseCounts() (pause time.Duration) {
	at := time.Now()
	if len(c.round.left) == 0 {
		c.round, c.recount = newCountRound(at, c.counting), false
	}
	now, current := c.feed.sharedCounts(at)
	for _, w := range c.round.due(at) {
		w.counts.Store(now)
		w.watcher.Wake(nil)
	}
	c.recount = c.recount || !current
	if len(c.round.left) > 0 {
		c.counts.requested = true
		return countStep
	}
	c.counts.requested = c.recount
	byCrowd := min(time.Duration(len(c.feed.followers))*countTimeEach, maxRoundTime)
	return max(c.interval, minCountPeriod, byCrowd) - at.Sub(c.round.begun)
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
