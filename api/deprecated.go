package api

// Features returns nil, as it always has.
//
// Deprecated: Features come with the rules of a cluster. Use [conclave/fsm.View.Features].
func Features() []string { return nil }
