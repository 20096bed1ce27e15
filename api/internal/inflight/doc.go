// Package inflight keeps track of the requests that one connection has in progress: how many and how large they are
// (Window), which reads must wait for which writes (Order), and which ids may come again (IDs).
//
// Each type has its own lock, calls nothing of its user, and starts no goroutine. Package socket uses one of each.
package inflight
