// Package load is `conclave bench`: it puts a load on a running cluster, and measures it.
//
// It uses only the Go client. A run opens its own rooms, ends them afterwards, and waits for its goroutines.
//
// It is also the load generator of the module in the folder bench, which runs Join, Ephemeral and Crowd, and measures
// other systems with Pacer, Poll and Times.
package load
