package api

import (
	"conclave/cluster"
)

// Features returns nil, as it always has.
//
// Deprecated: Features come with the rules of a cluster. Use [conclave/fsm.View.Features].
func Features() []string { return nil }

// Deprecated: Use [Node].
type Store = Node

// Deprecated: Use [NodeOf].
func Of(n *cluster.Node) Node { return NodeOf(n) }
