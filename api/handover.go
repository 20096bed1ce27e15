package api

import (
	"time"

	"conclave/api/internal/handover"
)

// BeginDrain makes the node not ready, while it serves as before.
func (s *Server) BeginDrain() { s.draining.Store(true) }

// HandOver makes the node not ready, refuses new sockets, and sends the open ones away as fast as their peers resume on
// other nodes. It returns when the last one is sent, which is within limit, and reports how many it has had to send
// early to keep that limit.
//
// futile reports whether no other node can take clients, and must not block. While it returns true, the closes follow
// an even pace that takes whileFutile.
func (s *Server) HandOver(limit time.Duration, futile func() bool, whileFutile time.Duration) (rushed int) {
	s.BeginDrain()
	var clients []handover.Client
	for _, w := range s.hub.RefuseNew() {
		client, ok := w.(handover.Client)
		if !ok {
			client = untraceable(w.Drain)
		}
		clients = append(clients, client)
	}
	return handover.Run(clients, handover.Plan{Limit: limit, Futile: futile, WhileFutile: whileFutile})
}

// untraceable sends away a watcher without a peer, whose arrival elsewhere this node cannot see.
type untraceable func()

func (drain untraceable) SendAway() func() bool {
	drain()
	return nil
}
