// Package load is `conclave bench`: it puts a load on a running cluster, and measures it.
//
// It uses only the Go client. A run opens its own rooms, ends them afterwards, and waits for its goroutines.
// Latency is measured from an operation's scheduled start, which avoids coordinated omission. A correction after the
// fact could only guess the schedule.
//
// It is also the load generator of the module in the directory bench, which runs Join, Ephemeral and Crowd, and measures
// other systems with Pacer, Poll and Times.
package load
