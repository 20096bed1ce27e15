package handover

import (
	"slices"
	"time"
)

const (
	// A slow proxy stalls its open sockets for as long as its queue of handshakes is, and their clients then open further
	// ones. So the window starts small. But a move takes four round trips, so at 150 ms only the largest window reaches
	// the 170 a second that move 10,000 sockets within a minute.
	smallestWindow, largestWindow = 16, 128
	// tolerance is how much longer than the fastest one a move may take without showing that clients are queueing.
	tolerance = 200 * time.Millisecond

	// longestMove is how long a client occupies the window at most. It may never come back.
	longestMove = 2 * time.Second
	// shortestUnseenMove is how long a client without a peer occupies the window at least.
	shortestUnseenMove = 250 * time.Millisecond
)

// window has the clients that are on their way. It grows while they arrive without queueing, and otherwise shrinks.
type window struct {
	moves           []move
	size            int
	fastest, latest time.Duration // of the moves of peers
}

type move struct {
	began   time.Time
	arrived func() bool // nil if the arrival cannot be seen
}

func newWindow() *window { return &window{size: smallestWindow, fastest: longestMove} }

func (w *window) isFull() bool { return len(w.moves) >= w.size }

func (w *window) send(c Client, now time.Time) { w.moves = append(w.moves, move{now, c.SendAway()}) }

// update removes the moves that are over. One that cannot be seen is taken to last as long as that of the latest peer.
func (w *window) update(now time.Time) {
	w.moves = slices.DeleteFunc(w.moves, func(m move) bool {
		took := now.Sub(m.began)
		switch {
		case m.arrived == nil:
			if took < max(w.latest, shortestUnseenMove) {
				return false
			}
		case took >= longestMove || m.arrived():
			w.fastest, w.latest = min(w.fastest, took), took
		default:
			return false
		}
		if w.latest <= w.fastest+tolerance && w.latest < longestMove {
			w.size = min(w.size+1, largestWindow)
		} else {
			w.size = max(w.size-1, smallestWindow)
		}
		return true
	})
}
