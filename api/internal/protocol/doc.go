// Package protocol is the form of Conclave's requests and responses: it turns JSON into commands and state into JSON,
// and it has the names, bounds, profiles, filters and error codes that HTTP and WebSocket share.
//
// It guarantees that a command which it returns without an error is well formed. It must never keep state, start a
// goroutine or know a transport. All other packages under api call it.
package protocol
