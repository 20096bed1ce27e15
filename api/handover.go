package api

import (
	"time"

	"conclave/api/internal/handover"
	"conclave/api/internal/watch"
)

// BeginDrain makes the node not ready, while it serves as before.
func (s *Server) BeginDrain() { s.draining.Store(true) }

// ShedSockets makes the node not ready, and sends its sockets away as fast as their peers resume. It keeps accepting
// sockets, because some clients have no other route, and sends those away again while that helps. It returns within
// limit, and reports how many sockets it has had to send early to keep that limit. Call SendSocketsAway for those that
// are left, just before the node closes.
//
// futile reports whether no other node can take clients, and must not block. While it returns true, new sockets are
// refused, and the closes follow an even pace that takes whileFutile.
func (s *Server) ShedSockets(limit time.Duration, futile func() bool, whileFutile time.Duration) (rushed int) {
	s.BeginDrain()
	return handover.Run(stoppingHub{s.hub}, handover.Plan{Limit: limit, Futile: futile, WhileFutile: whileFutile})
}

// HandOver is ShedSockets, after which it refuses new sockets and closes those that are left, over at most whileFutile.
// It returns when the last one is sent away, which is within limit.
func (s *Server) HandOver(limit time.Duration, futile func() bool, whileFutile time.Duration) (rushed int) {
	ends := time.Now().Add(limit)
	rushed = s.ShedSockets(limit, futile, whileFutile)
	var over time.Duration
	if s.Sockets() > handover.FewClients && !futile() {
		over = min(whileFutile, time.Until(ends))
	}
	s.SendSocketsAway(over)
	return rushed
}

// stoppingHub implements handover.Node.
type stoppingHub struct{ *watch.Hub }

func (h stoppingHub) Clients() (clients []handover.Client) {
	for _, w := range h.Watchers() {
		client, ok := w.(handover.Client)
		if !ok {
			client = untraceable(w.Drain)
		}
		clients = append(clients, client)
	}
	return clients
}

// untraceable sends away a watcher without a peer, whose arrival elsewhere this node cannot see.
type untraceable func()

func (drain untraceable) SendAway() func() (arrived, cameBack bool) {
	drain()
	return nil
}
