// Package node runs a node as a process: `conclave serve` and `conclave recover`. It has their flags and checks, the
// order in which the parts of a node start and stop, and what only a running node needs: listeners, certificates,
// scheduled backups, traces, and the messages to systemd.
//
// It guarantees that a node refuses to start on settings that cannot work, and that it stops its parts in the reverse
// order of their start. It has no rules of the store. Package main adds its commands to the command line. It owns the
// goroutines of the HTTP servers and of the background tasks, and waits for them.
package node
