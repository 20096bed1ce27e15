// Package admission decides which writes a node takes when it gets more than it can finish in time.
//
// A Gate refuses nothing until the node falls behind. A delay alone does not count, because the backlog after an
// election or a pause of the disk drains by itself. Once the node is overloaded, the gate bounds the open commands to
// those that the node finishes in a fraction of a second. Quiet rooms get a higher bound, and each refused write is told
// when to return.
//
// Package cluster reports the node's open commands and their outcomes, and package api asks before each write. A refusal
// precedes the log, so no safety guarantee depends on it. The package reads no clock and starts no goroutines.
package admission

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// queueFor is how long writes queue on an overloaded node that lacks CPU time. Clients ping after 400 ms, and the
	// pings would add to the load.
	queueFor = 250 * time.Millisecond
	// fewOpen commands are always admitted, so that the node's rate can be measured.
	fewOpen = 16
	// manyOpen commands are the smallest backlog that can start an overload. It exceeds the window of one socket.
	manyOpen = 260
	// longestPause is the most that a refused write is told to wait, and so the time that a burst takes to die away.
	longestPause = 12 * time.Second
	// calmAfter ends an overload at the latest. It counts from the time at which the last refused write may return.
	calmAfter = 3 * time.Second
)

// Gate admits the writes of one node. It is safe for concurrent use, and the zero value admits everything.
type Gate struct {
	// Deadline is how long a command waits for its outcome. Set it before the first call.
	Deadline time.Duration

	alert atomic.Bool // the node is overloaded, or has manyOpen commands

	mu        sync.Mutex
	backlog   backlog
	until     time.Time // when the overload ends; zero if there is none
	lacksCPU  bool      // as of the last write during the overload
	starvedAt time.Time // see NoteStarved
	rooms     usage     // empty unless the node is overloaded
	// The refused writes of busy and of quiet rooms have been told to return up to these times.
	busyReturn, quietReturn time.Time
	// Writes that only their weight admits may use half of the node's rate. They have used it up to this time.
	favouredUntil time.Time
}

// SetOpen records how many commands have no outcome yet, and since when the oldest of them waits.
func (g *Gate) SetOpen(commands int, oldest time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.backlog.open, g.backlog.oldest = commands, oldest
	g.alert.Store(g.Deadline > 0 && commands >= manyOpen || !g.until.IsZero())
}

// Finish records that the oldest open commands have their outcomes. SetOpen must follow.
func (g *Gate) Finish(now time.Time, commands int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.backlog.finish(now, commands)
	g.backlog.learnDelay(now, g.Deadline, g.isOverloaded(now) && g.lacksCPU)
}

// ChangeLeader records that the node has lost or found a leader. The backlog of an election starts no overload.
func (g *Gate) ChangeLeader(now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.backlog.excusedUntil = now.Add(g.Deadline / 2)
}

// Alert reports whether Admit may refuse a write. It is much cheaper than Admit.
func (g *Gate) Alert() bool { return g.alert.Load() }

// Overloaded reports whether the node has lately refused writes.
func (g *Gate) Overloaded(now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.isOverloaded(now)
}

// NoteStarved records that the node lacks CPU time for its connections, although it may refuse no write.
func (g *Gate) NoteStarved(now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.starvedAt = now
}

// Starved reports whether the node itself has lately lacked CPU time for its writes or connections.
func (g *Gate) Starved(now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.isOverloaded(now) && g.lacksCPU || now.Sub(g.starvedAt) < longestPause
}

// Changed records that a room was written through any node.
func (g *Gate) Changed(now time.Time, room string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.isOverloaded(now) {
		g.rooms.add(now, room)
	}
}

// Admit returns 0 if the node takes a write to a room, and otherwise how long its client should wait.
func (g *Gate) Admit(now time.Time, room string, lacksCPU bool) (pause time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	b := &g.backlog
	if !g.isOverloaded(now) {
		if !b.fallsBehind(now, g.Deadline, lacksCPU) {
			return 0
		}
		g.until, b.boundedAt = now.Add(calmAfter), now
	}
	g.lacksCPU = lacksCPU
	weight := g.rooms.add(now, room)
	queue := g.Deadline / 2 // a node with CPU time to spare answers pings, however long its writes take
	if lacksCPU {
		queue = min(queue, b.unloaded+queueFor)
	}
	if float64(b.open) < max(fewOpen, b.rate()*queue.Seconds()) {
		return 0
	}
	queue = min(time.Duration(weight*float64(queue)), g.Deadline*5/8)
	ahead := max(g.favouredUntil.Sub(now), 0)
	if float64(b.open) < max(weight*fewOpen, b.rate()*queue.Seconds()) && ahead < queue {
		g.favouredUntil = now.Add(ahead + time.Duration(float64(2*time.Second)/b.rate()))
		return 0
	}
	if weight >= quietWeight {
		return g.schedule(now, &g.quietReturn)
	}
	return g.schedule(now, &g.busyReturn)
}

// schedule gives a refused write the next free time to return. A refusal costs about a third as much as a write, so the
// retries must arrive only half as fast as the node finishes writes. The caller holds mu.
func (g *Gate) schedule(now time.Time, last *time.Time) time.Duration {
	gap := time.Duration(float64(2*time.Second) / max(g.backlog.peakRate, fewOpen))
	pause := min(max(last.Sub(now), queueFor)+gap, longestPause)
	g.prolong(now, pause)
	*last = now.Add(pause)
	return pause
}

// prolong keeps an overload going for as long as refused writes are waiting for at least half of the time. Otherwise
// short peaks that could not start an overload would never let one end. The caller holds mu.
func (g *Gate) prolong(now time.Time, pause time.Duration) {
	if added := pause - max(g.busyReturn.Sub(now), g.quietReturn.Sub(now), 0); added > 0 {
		g.until = now.Add(min(g.until.Sub(now)+2*added, pause+calmAfter))
	}
}

// isOverloaded also ends an overload whose time is over. The caller holds mu.
func (g *Gate) isOverloaded(now time.Time) bool {
	if now.Before(g.until) {
		return true
	}
	g.until, g.rooms = time.Time{}, usage{}
	return false
}
