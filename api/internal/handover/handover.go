// Package handover paces the closes with which a stopping node sends its clients to the other nodes.
//
// A client that reconnects costs another node a TLS handshake and a log entry. If all come at once, their leases run
// out while they wait. So the next client is sent away only when an earlier one has arrived.
//
// Some clients come back, because they know one address or a load balancer picks this node again. The node must accept
// them, or they would be locked out for the whole handover. It sends them away again in further rounds, for as long as
// that helps.
//
// The package knows nothing of sockets or the cluster. Package api calls it, and it starts no goroutines.
package handover

import "time"

const (
	pollInterval = 10 * time.Millisecond
	// FewClients is how many clients may be sent away at once. A proxy with one core needs a second for their handshakes.
	FewClients = 100
)

// Client is a socket or an event stream.
type Client interface {
	// SendAway tells the client to move to another node. locate reports whether it has connected again, and whether to
	// this node. It is nil for a client whose arrival leaves no trace, such as an observer.
	SendAway() (locate func() (arrived, cameBack bool))
}

// Node is the node that stops.
type Node interface {
	// Clients returns those that are connected now.
	Clients() []Client
	// Accepted returns how many clients have ever connected.
	Accepted() int
	// SetRefusing says whether new clients are refused.
	SetRefusing(refuse bool)
}

// Plan says how long a handover may take.
type Plan struct {
	// Limit is the time for all rounds. The handover never falls behind an even pace that empties the node by then.
	Limit time.Duration
	// Futile reports whether no other node can take clients at the moment. It must not block. New clients are refused
	// while it returns true.
	Futile func() bool
	// WhileFutile is the duration of the even pace that applies while Futile returns true.
	WhileFutile time.Duration
}

// handover is the state that the rounds share.
type handover struct {
	Plan
	node   Node
	ends   time.Time
	window *window
	rushed int
}

// Run sends clients away until few are left, or until the rest keeps coming back. It returns how many of them it has
// sent to nodes that were falling behind, in order to keep the limit.
func Run(node Node, plan Plan) (rushed int) {
	h := &handover{Plan: plan, node: node, ends: time.Now().Add(plan.Limit), window: newWindow()}
	h.checkFutile()
	clients := node.Clients()
	for h.sendAll(clients) && h.awaitMoves() {
		left := node.Clients()
		shedAQuarter := 4*len(left) <= 3*len(clients)
		if len(left) <= FewClients || !shedAQuarter {
			break
		}
		clients = left
	}
	if time.Until(h.ends) > plan.Limit/4 {
		return 0 // the time that was reserved for further rounds was not needed, so a longer limit would not have helped
	}
	return h.rushed
}

// sendAll is one round. It gives up, and returns false, if nearly all clients come back.
func (h *handover) sendAll(clients []Client) bool {
	w := h.window
	w.beginRound()
	began, acceptedBefore := time.Now(), h.node.Accepted()
	var futileFor time.Duration
	polled := began
	for sent := 0; sent < len(clients); {
		now := time.Now()
		w.update(now)
		// Each client that connects during the round needs a close in a later one. Counting it now reserves that time.
		due := share(len(clients), now.Sub(began), h.ends.Sub(began)) + h.node.Accepted() - acceptedBefore
		futile := h.checkFutile()
		if futile {
			before := share(len(clients), futileFor, h.WhileFutile)
			futileFor += now.Sub(polled)
			due = max(due, sent+share(len(clients), futileFor, h.WhileFutile)-before)
			if futileFor >= h.WhileFutile {
				due = len(clients)
			}
		} else if w.nearlyAllComeBack() {
			return false
		}
		polled = now

		for ; sent < len(clients) && (sent < due || !futile && !w.isFull()); sent++ {
			if !futile && w.isFull() && w.hasQueue() { // distance alone can fill the window too
				h.rushed++
			}
			w.send(clients[sent], now)
		}
		if sent < len(clients) {
			h.pause()
		}
	}
	return true
}

// awaitMoves waits until the clients of a round have arrived. It returns false if no further round can follow.
func (h *handover) awaitMoves() bool {
	for !h.checkFutile() && time.Now().Before(h.ends) {
		h.window.update(time.Now())
		if h.window.isEmpty() {
			return true
		}
		h.pause()
	}
	return false
}

// checkFutile reports whether no other node can take clients, and lets this one refuse them for that long.
func (h *handover) checkFutile() bool {
	futile := h.Futile()
	h.node.SetRefusing(futile)
	return futile
}

func (h *handover) pause() { time.Sleep(min(pollInterval, time.Until(h.ends))) }

// share returns how many of the clients an even pace of the given duration has sent after elapsed.
func share(clients int, elapsed, duration time.Duration) int {
	if elapsed >= duration {
		return clients
	}
	return int(float64(clients) * float64(elapsed) / float64(duration))
}
