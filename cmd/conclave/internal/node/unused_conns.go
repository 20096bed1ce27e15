package node

import (
	"net"
	"net/http"
	"sync"
)

// closeUnusedOnShutdown lets server.Shutdown close the connections that have not sent a request yet, such as those that
// browsers open in advance. It would otherwise wait over five seconds for them, although it serves no further request.
func closeUnusedOnShutdown(server *http.Server) {
	var (
		mu       sync.Mutex
		unused   = map[net.Conn]struct{}{}
		shutDown bool
	)
	next := server.ConnState
	server.ConnState = func(conn net.Conn, state http.ConnState) {
		next(conn, state)
		mu.Lock()
		defer mu.Unlock()
		switch {
		case state != http.StateNew:
			delete(unused, conn)
		case shutDown:
			go conn.Close()
		default:
			unused[conn] = struct{}{}
		}
	}
	server.RegisterOnShutdown(func() {
		mu.Lock()
		defer mu.Unlock()
		shutDown = true
		for conn := range unused {
			go conn.Close() // with TLS, this may block
		}
	})
}
