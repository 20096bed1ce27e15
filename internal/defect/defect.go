//go:build !broken

// Package defect has the faults of package api that a build with the tag "broken" can switch on, to show that the
// checkers of api/stack notice them. In all other builds they are constants, and the compiler removes their code.
package defect

// Each of these undoes the fix of a real bug.
const (
	PresenceSkipsNewPeers = false // presence from a lagging node does not reach a peer that has just joined
	ExpiryIsFinal         = false // a peer that expires during its hello gets not_found
)
