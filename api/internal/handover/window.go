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
	// sampleSize is how many moves are judged together, by their median. Single ones say little: a backend is near, a
	// phone is far, and some people leave.
	sampleSize = 16
	// tolerance, and a quarter of the fastest median, is how much longer moves may take without any queueing.
	tolerance = 200 * time.Millisecond

	// longestMove is how long a client occupies the window at most. It may never come back.
	longestMove = 2 * time.Second
	// shortestUnseenMove is how long a client without a peer occupies the window at least.
	shortestUnseenMove = 250 * time.Millisecond
)

// window has the clients that are on their way. It grows while they arrive without queueing, and otherwise shrinks.
type window struct {
	moves []move
	size  int

	sample          []time.Duration // the moves of peers since the last median
	fastest, latest time.Duration   // of the medians; latest is 0 before the first

	cameBack, gone int // the peers of this round that are on this node again, and the others whose move is over
}

type move struct {
	began  time.Time
	locate func() (arrived, cameBack bool) // nil if the arrival cannot be seen
}

func newWindow() *window { return &window{size: smallestWindow, fastest: longestMove} }

func (w *window) beginRound() { w.cameBack, w.gone = 0, 0 }

func (w *window) isFull() bool { return len(w.moves) >= w.size }

func (w *window) isEmpty() bool { return len(w.moves) == 0 }

// nearlyAllComeBack reports whether nine in ten peers of this round have returned to this node. Coming back may be faster
// than moving, so they must also far outnumber the clients that are still on their way.
func (w *window) nearlyAllComeBack() bool {
	return w.cameBack >= 9*w.gone && w.cameBack >= 4*max(len(w.moves), smallestWindow)
}

// hasQueue reports whether clients have to wait at the other nodes, or do not arrive at all.
func (w *window) hasQueue() bool {
	return w.latest >= min(w.fastest+w.fastest/4+tolerance, longestMove)
}

func (w *window) send(c Client, now time.Time) { w.moves = append(w.moves, move{now, c.SendAway()}) }

// update removes the moves that are over. One that cannot be seen is taken to last as long as those of peers.
func (w *window) update(now time.Time) {
	w.moves = slices.DeleteFunc(w.moves, func(m move) bool {
		took := now.Sub(m.began)
		if m.locate == nil {
			isOver := took >= max(w.latest, shortestUnseenMove)
			if isOver && w.latest == 0 { // there may be no peers to learn from
				w.resize(1)
			}
			return isOver
		}
		arrived, cameBack := m.locate()
		switch {
		case cameBack: // its time says nothing about the other nodes
			w.cameBack++
		case arrived || took >= longestMove:
			w.gone++
			w.measure(took)
		default:
			return false
		}
		return true
	})
}

func (w *window) measure(took time.Duration) {
	w.sample = append(w.sample, took)
	if len(w.sample) < sampleSize {
		return
	}
	slices.Sort(w.sample)
	w.latest = w.sample[sampleSize/2]
	w.fastest, w.sample = min(w.fastest, w.latest), w.sample[:0]
	if w.hasQueue() {
		w.resize(-sampleSize)
	} else {
		w.resize(sampleSize / 2)
	}
}

func (w *window) resize(by int) { w.size = min(max(w.size+by, smallestWindow), largestWindow) }
