package admission

import (
	"math"
	"time"
)

// sampleEvery is how often the wait of late commands is sampled, and the gap between outcomes that counts as a stall.
const sampleEvery = 2 * queueFor

// backlog measures a node's open commands, and how fast they get their outcomes. Its sums decay by a factor of e in each
// second. An outcome is late if it has taken queueFor longer than unloaded.
type backlog struct {
	open         int
	oldest       time.Time // when the oldest open command was queued
	excusedUntil time.Time // commands that were queued before this may have waited for an election

	finishedAt time.Time
	finished   float64 // commands, as of finishedAt
	worked     float64 // seconds in which commands were open, as of finishedAt
	peakRate   float64 // the highest recent rate; it decays ten times more slowly, so that it outlasts a stall

	unloaded time.Duration // how long a command takes without a queue, for the network and the disks
	// shortest is the shortest wait since boundedAt, during which time the gate has kept the queue short.
	shortest  time.Duration
	boundedAt time.Time

	late lateRun
}

// lateRun describes the outcomes since the last one that came in time. It is zero if there are none.
type lateRun struct {
	rateBefore float64 // commands a second before the first of them
	wait       time.Duration
	sampledAt  time.Time // of wait
	grows      bool      // wait is longer than the sample before it, without a stall between them
}

func decay(over time.Duration) float64 { return math.Exp(-max(over, 0).Seconds()) }

func (b *backlog) finish(now time.Time, commands int) {
	waited, passed := now.Sub(b.oldest), now.Sub(b.finishedAt)
	switch stalled := passed > sampleEvery && commands < manyOpen; {
	case waited <= b.unloaded+queueFor:
		b.late = lateRun{}
	case b.late.sampledAt.IsZero() || stalled:
		b.late = lateRun{rateBefore: b.usualRate(), wait: waited, sampledAt: now}
	case now.Sub(b.late.sampledAt) >= sampleEvery:
		b.late = lateRun{rateBefore: b.late.rateBefore, wait: waited, sampledAt: now, grows: waited > b.late.wait}
	}

	left := decay(passed)
	b.finished = b.finished*left + float64(commands)
	b.worked = b.worked*left + min(waited, passed).Seconds()
	b.finishedAt, b.peakRate = now, max(b.rate(), b.peakRate*decay(passed/10))

	b.shortest = min(b.shortest, waited)
	if waited < b.unloaded {
		b.unloaded = waited
	} else if b.open <= fewOpen {
		b.unloaded += (waited - b.unloaded) / 4
	}
}

// learnDelay raises unloaded if a short queue has not made any outcome come in time for a whole deadline. The delay then
// has another cause, and each further round would admit fewer commands than the last.
func (b *backlog) learnDelay(now time.Time, deadline time.Duration, bounded bool) {
	if bounded && now.Sub(b.boundedAt) < deadline {
		return
	}
	if bounded && b.shortest > b.unloaded+queueFor+queueFor/10 {
		b.unloaded = b.shortest
	}
	b.shortest, b.boundedAt = deadline, now
}

// rate returns how many commands the node finishes in a second in which it has any.
func (b *backlog) rate() float64 { return max(b.finished/max(b.worked, 1e-6), fewOpen) }

// usualRate returns how many commands a second the node was finishing when the open ones began to wait.
func (b *backlog) usualRate() float64 {
	return max(b.late.rateBefore, b.finished*decay(b.oldest.Sub(b.finishedAt)))
}

// fallsBehind reports whether commands arrive faster than the node can finish them.
func (b *backlog) fallsBehind(now time.Time, deadline time.Duration, shortQueue bool) bool {
	waited := now.Sub(b.oldest)
	if b.open < manyOpen || waited <= b.unloaded+queueFor || b.oldest.Before(b.excusedUntil) {
		return false
	}
	work := time.Duration(float64(b.open) / b.rate() * float64(time.Second))
	if !shortQueue {
		return b.late.grows && work > deadline/2
	}
	// A flood has to be stopped before it has outcomes. Unlike in a stall, commands then arrive much faster than before.
	floods := float64(b.open)/waited.Seconds() > 2*b.usualRate() && work > 2*queueFor
	return floods || b.late.grows && b.late.wait > min(b.unloaded+deadline/4, deadline/2)
}
