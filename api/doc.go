// Package api serves the Conclave protocol over HTTP, Server-Sent Events and WebSocket: it decodes, authorises, calls
// the cluster node and encodes. It knows no rule of the domain; those are in package fsm, behind the Node interface.
//
// It guarantees that every answer is one of the protocol's, that a body is bounded before it is read, and that nothing
// a client sends reaches the log before its form was checked. Package cmd makes one Server per node. The Server owns
// the goroutines of sockets, of the hub and of the charts; Close waits for them.
//
// This package only builds the server and lists the routes (routes.go). The work is done by the packages in internal,
// each of which imports only those below it:
//
//	rooms, admin, socket   the routes of apps; the routes of operators; one WebSocket
//	web, watch             one HTTP request; the hub and the stream of a watcher
//	service                who calls, whether they may, admitting a command, waiting for a lock
//	limit                  what one address or caller may use
//	metrics                counters, the heaviest callers, the points of charts
//	protocol               JSON to commands, state to JSON, error codes
package api
