package limit

import "time"

const (
	turnstilePlaces = 64
	yieldingPlaces  = 4
	turnstileWait   = 2 * time.Second
)

// Turnstile bounds the joins and attaches that a node has on their way through the log. When a node is lost, thousands
// come at once. In one log entry, they and the snapshots after them would hold up all writes for seconds. A rate limit
// instead would keep them out for longer than their grace period.
type Turnstile struct {
	all      chan struct{}
	yielding chan struct{} // joins take one of these too while the node is saturated
	throttle *Throttle
}

func newTurnstile(t *Throttle) Turnstile {
	return Turnstile{make(chan struct{}, turnstilePlaces), make(chan struct{}, yieldingPlaces), t}
}

// Enter waits for a place. After turnstileWait it goes on without one: a slow or distant leader must not cost peers
// their grace. A new peer has no grace to lose, so it yields to those who are in their rooms already.
func (t Turnstile) Enter(newPeer bool) (leave func()) {
	if !newPeer || !t.throttle.Saturated() {
		return enter(t.all)
	}
	first, second := enter(t.yielding), enter(t.all)
	return func() {
		second()
		first()
	}
}

func enter(places chan struct{}) (leave func()) {
	select {
	case places <- struct{}{}:
		return func() { <-places }
	case <-time.After(turnstileWait):
		return func() {}
	}
}
