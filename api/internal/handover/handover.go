// Package handover paces the closes with which a stopping node sends its clients to the other nodes.
//
// A client that reconnects costs another node a TLS handshake and a log entry. If all come at once, their leases run
// out while they wait. So the next client is sent away only when an earlier one has arrived.
//
// The package knows nothing of sockets or the cluster. Package api calls it, and it starts no goroutines.
package handover

import "time"

const pollInterval = 10 * time.Millisecond

// Client is a socket or an event stream.
type Client interface {
	// SendAway tells the client to move to another node. arrived reports whether it has done so. It is nil for a client
	// whose arrival leaves no trace, such as an observer.
	SendAway() (arrived func() bool)
}

// Plan says how long a handover may take.
type Plan struct {
	// Limit is the time within which all clients are sent away. The handover never falls behind an even pace that
	// ends then.
	Limit time.Duration
	// Futile reports whether no other node can take clients at the moment. It must not block.
	Futile func() bool
	// WhileFutile is the duration of the even pace that applies while Futile returns true.
	WhileFutile time.Duration
}

// Run sends all clients away. It returns how many of them it has sent to nodes that were falling behind, in order to
// keep the limit.
func Run(clients []Client, plan Plan) (rushed int) {
	w := newWindow()
	var futileFor time.Duration
	began := time.Now()
	polled := began
	for sent := 0; sent < len(clients); {
		now := time.Now()
		w.update(now)
		due := share(len(clients), now.Sub(began), plan.Limit)
		futile := plan.Futile()
		if futile {
			before := share(len(clients), futileFor, plan.WhileFutile)
			futileFor += now.Sub(polled)
			due = max(due, sent+share(len(clients), futileFor, plan.WhileFutile)-before)
			if futileFor >= plan.WhileFutile {
				due = len(clients)
			}
		}
		polled = now

		for ; sent < len(clients) && (sent < due || !futile && !w.isFull()); sent++ {
			if !futile && w.isFull() && w.hasQueue() { // distance alone can fill the window too
				rushed++
			}
			w.send(clients[sent], now)
		}
		if sent < len(clients) {
			time.Sleep(min(pollInterval, time.Until(began.Add(plan.Limit))))
		}
	}
	return rushed
}

// share returns how many of the clients an even pace of the given duration has sent after elapsed.
func share(clients int, elapsed, duration time.Duration) int {
	if elapsed >= duration {
		return clients
	}
	return int(float64(clients) * float64(elapsed) / float64(duration))
}
