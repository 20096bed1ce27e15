//go:build !broken

package cluster

// Faults that a build with the tag "broken" can switch on: see fsm/defect.go.
const (
	skipReadRound      = false // a leader serves reads without asking a majority whether it still leads
	keepOldLeadership  = false // a leader keeps its timers after its term, and uses them when it leads again
	skipReadTerm       = false // a leader serves a follower's read without a round, whatever that follower's term is
	skipLeaseExtension = false // a new leader does not give leases their full TTL again
)
