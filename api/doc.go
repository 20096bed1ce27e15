// Package api serves the Conclave protocol over HTTP, Server-Sent Events and WebSocket: it decodes, authorises, calls
// the cluster node and encodes. It knows no rule of the domain; those are in package fsm, behind the Node interface.
//
// It guarantees that every answer is one of the protocol's, that a body is bounded before it is read, and that nothing
// a client sends reaches the log before its form was checked. Package cmd makes one Server per node. The Server owns
// the goroutines of sockets, of the hub and of the charts; Close waits for them.
//
// This package only builds the server and lists the routes (routes.go). The work is done by the packages in internal,
// which the map in CONTRIBUTING.md lists.
package api
