// Package metrics counts what a node does: the series for Prometheus, the table of the heaviest callers, and the points
// of the console's charts.
//
// It guarantees that its memory is bounded whatever clients send, so no label may have a value that a client chooses.
// It decides nothing and owns no goroutine. The packages above it count here, and package admin serves the results.
package metrics
