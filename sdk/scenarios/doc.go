// Package scenarios is the conformance suite for clients. It runs the JSON scenarios in the directory cases against
// three real nodes, with a fault proxy in front of each client. A driver process for each language translates the
// scenario's calls into calls of that client's public API. README.md describes the driver protocol and the scenario
// format, and docs/contributing/writing-a-client.md has the rules that the scenarios check.
//
// Only this package's tests call it; it is never part of a binary. It reaches nodes only as clients do, over loopback.
// A cluster, a driver and a proxy each own their processes and goroutines, and end them in stop.
// It uses sh and signals, so it builds only on Unix.
package scenarios
