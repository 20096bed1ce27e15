// Package admission decides which writes a node takes when it gets more than it can finish in time.
//
// A Gate refuses nothing until the node falls behind. A delay alone does not count, because the backlog after an
// election or a pause of the disk drains by itself. Once the node is overloaded, the gate bounds the open commands to
// those that the node finishes in a fraction of a second. It shares them among tenants first, and then among each
// tenant's rooms: at both levels, quiet ones get a higher bound and an allowance. Each refused write is told when to
// return. A tenant is the rooms under one policy.
//
// A Rate enforces the limit that an operator has set for a tenant's writes, whether the node is overloaded or not.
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
	// queueFor is how long writes queue on an overloaded node that keeps its queue short. Clients ping after 400 ms.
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
	lacksCPU  bool      // as of the last call of Admit
	starvedAt time.Time // see NoteStarved
	usage     usage     // counted only while the gate is alert

	quietTenants allowance
	lastReturn   time.Time // the latest time at which a refused write has been told to return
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
	g.backlog.learnDelay(now, g.Deadline, g.isOverloaded(now) && g.keepsQueueShort())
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

// Wrote records writes of a tenant that another node has admitted.
func (g *Gate) Wrote(now time.Time, tenant string, writes int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.usage.addWrites(g.usage.tenant(now, tenant), writes)
}

// Changed records that a room was written through any node.
func (g *Gate) Changed(now time.Time, tenant, room string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.isOverloaded(now) {
		g.usage.addRoomWrite(g.usage.tenant(now, tenant), room)
	}
}

// Admit returns 0 if the node takes a write to a tenant's room, and otherwise how long its client should wait.
func (g *Gate) Admit(now time.Time, tenant, room string, lacksCPU bool) (pause time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	overloaded := g.isOverloaded(now)
	t := g.usage.tenant(now, tenant)
	g.lacksCPU = lacksCPU
	if !overloaded && g.backlog.fallsBehind(now, g.Deadline, g.keepsQueueShort()) {
		overloaded = true
		g.until, g.backlog.boundedAt, g.usage.halvedAt = now.Add(calmAfter), now, now
	}
	if overloaded {
		weight := g.usage.addRoomWrite(t, room)
		if !g.admits(now, t, weight) {
			return g.schedule(now, t, weight)
		}
	}
	g.usage.addWrites(t, 1) // also before an overload, so that its cause is known from the first refusal on
	return 0
}

// keepsQueueShort reports whether a long queue would do more than delay those who cause it. The pings of waiting clients
// add to a lack of CPU time, and one tenant's queue delays all others. The caller holds mu.
func (g *Gate) keepsQueueShort() bool { return g.lacksCPU || len(g.usage.tenants) > 1 }

// admits decides about a write during an overload. weight is that of its room. The caller holds mu.
func (g *Gate) admits(now time.Time, t *tenant, weight float64) bool {
	b := &g.backlog
	fits := func(queue time.Duration, least float64) bool {
		return float64(b.open) < max(least, b.rate()*queue.Seconds())
	}
	queue := g.Deadline / 2
	if g.keepsQueueShort() {
		queue = min(queue, b.unloaded+queueFor)
	}
	// The busiest tenant has the lowest bound, so it gets what the others leave. The allowance takes those past a longer
	// queue, such as the one with which the overload has begun.
	quietness := g.usage.quietness(t)
	if fits(queue+scale(queueFor, quietness), fewOpen) || g.quietTenants.take(now, b.rate(), scale(g.Deadline/4, quietness)) {
		return true
	}
	queue = min(scale(queue, weight), g.Deadline*5/8)
	return fits(queue, weight*fewOpen) && t.quietRooms.take(now, b.rate()/g.usage.rivals(), queue)
}

// schedule gives a refused write its tenant's next free time to return. A refusal costs about a third as much as a write,
// so the retries must arrive only half as fast as the node finishes writes. The caller holds mu.
func (g *Gate) schedule(now time.Time, t *tenant, weight float64) time.Duration {
	last := &t.busyReturn
	if weight >= quietWeight {
		last = &t.quietReturn
	}
	gap := halfRateGap(max(g.backlog.peakRate, fewOpen) / g.usage.rivals())
	pause := min(max(last.Sub(now), queueFor)+gap, longestPause)
	*last = now.Add(pause)
	g.prolong(now, pause)
	return pause
}

// prolong keeps an overload going for as long as refused writes are waiting for at least half of the time. Otherwise
// short peaks that could not start an overload would never let one end. The caller holds mu.
func (g *Gate) prolong(now time.Time, pause time.Duration) {
	if added := pause - max(g.lastReturn.Sub(now), 0); added > 0 {
		g.until = now.Add(min(g.until.Sub(now)+2*added, pause+calmAfter))
		g.lastReturn = now.Add(pause)
	}
}

// isOverloaded also ends an overload whose time is over. The caller holds mu.
func (g *Gate) isOverloaded(now time.Time) bool {
	if !g.until.IsZero() && !now.Before(g.until) {
		g.until, g.usage = time.Time{}, usage{}
	}
	return !g.until.IsZero()
}
