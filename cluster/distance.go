package cluster

import "time"

const (
	// minDistance is the shortest round trip for which entries, batches and reads overlap. Below it, the additional
	// messages would cost more than they save.
	minDistance = 500 * time.Microsecond

	// perRoundTrip is how many entries, or questions for a read index, begin within one round trip at most.
	perRoundTrip = 8

	// maxOverlapping is how many questions of one kind may be without an answer.
	maxOverlapping = 2 * perRoundTrip
)

// roundTrip returns the distance that a request has to travel: to the leader, or from the leader to a majority.
func (w *leaderWatch) roundTrip() time.Duration {
	if w.leadership.Load() != nil {
		return w.raft.MajorityRoundTrip()
	}
	return w.toLeader.Get()
}

// overlapper runs a series of questions to other nodes. If these are near, it runs one at a time. Otherwise the next
// begins after a fraction of the round trip, so that it does not wait for the distance twice.
type overlapper struct {
	roundTrip func() time.Duration
	spawn     func(func()) bool // starts a goroutine, unless it returns false
	slots     chan struct{}     // holds one for each question without an answer
}

func newOverlapper(roundTrip func() time.Duration, spawn func(func()) bool) overlapper {
	return overlapper{roundTrip: roundTrip, spawn: spawn, slots: make(chan struct{}, maxOverlapping)}
}

// run begins a question, and returns when the next one may begin.
func (o overlapper) run(ask func()) {
	trip := o.roundTrip()
	if trip < minDistance {
		ask()
		return
	}
	o.slots <- struct{}{}
	done := make(chan struct{})
	askAndRelease := func() {
		ask()
		<-o.slots
		close(done)
	}
	if !o.spawn(askAndRelease) {
		askAndRelease()
	}
	select {
	case <-done:
	case <-time.After(trip / perRoundTrip):
	}
}
