package limit

import "time"

const (
	turnstilePlaces = 64
	turnstileWait   = 2 * time.Second
)

// Turnstile bounds the joins and attaches that a node has on their way through the log. When a node is lost, thousands
// come at once. In one log entry, they and the snapshots after them would hold up all writes for seconds.
type Turnstile chan struct{}

func newTurnstile() Turnstile { return make(Turnstile, turnstilePlaces) }

// Enter waits for a place. After turnstileWait it goes on without one: a slow or distant leader must not cost peers
// their grace.
func (t Turnstile) Enter() (leave func()) {
	select {
	case t <- struct{}{}:
		return func() { <-t }
	case <-time.After(turnstileWait):
		return func() {}
	}
}
