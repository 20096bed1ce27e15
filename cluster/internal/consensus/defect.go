//go:build !broken

package consensus

import "github.com/hashicorp/raft"

// Faults that a build with the tag "broken" can switch on: see fsm/defect.go.
const (
	skipDiskWait      = false // a leader applies entries that are not on its own disk
	forgetPromises    = false // reads do not wait for what the leader has promised
	promiseBeforeSync = false // a leader promises entries that are not on its own disk
	countReplicas     = false // a leader and a replica count as a majority
	countFourAsThree  = false // two of four voters count as a majority
)

// membersInForce returns the members that decide what a majority is. With a fault, they are out of date.
func membersInForce(_ *transport, latest []raft.Server) []raft.Server { return latest }
