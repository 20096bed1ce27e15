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
func (n *Node) roundTrip() time.Duration {
	if n.leadership.Load() != nil {
		return n.raft.MajorityRoundTrip()
	}
	return n.toLeader.Get()
}

// overlapper runs a series of questions to other nodes. If these are near, it runs one at a time. Otherwise the next
// begins after a fraction of the round trip, so that it does not wait for the distance twice.
type overlapper struct {
	n     *Node
	spawn func(func()) bool // starts a goroutine, unless it returns false
	slots chan struct{}     // holds one for each question without an answer
}

func newOverlapper(n *Node, spawn func(func()) bool) overlapper {
	return overlapper{n: n, spawn: spawn, slots: make(chan struct{}, maxOverlapping)}
}

// run begins a question, and returns when the next one may begin.
func (o overlapper) run(ask func()) {
	trip := o.n.roundTrip()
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

// firstDistantRules are the rules of the first release that pipelines entries and notices silent nodes.
const firstDistantRules = 5

// playsEarlierRelease reports whether a test has this node behave like a release that did neither: see Config.Rules.
func (n *Node) playsEarlierRelease() bool { return n.cfg.Rules < firstDistantRules }
