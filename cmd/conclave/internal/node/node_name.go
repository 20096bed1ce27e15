package node

import (
	"conclave/cluster"
	"conclave/cluster/cert"
	"conclave/cmd/conclave/internal/cli"
)

// checkID refuses a name that a new node cannot have. A folder that exists may have such a name: cluster.Open compares
// them.
func (o *serveOptions) checkID() error {
	err := cert.CheckNodeName(o.id)
	if err != nil && !hasNode(o.data) {
		return cli.Usagef("--id: %w; host names and addresses belong in --peer-advertise", err)
	}
	return nil
}

// maybeSameNode reports whether two names can mean one node. Only its folder knows for certain.
func maybeSameNode(a, b string) bool {
	return cluster.MayBeCalled(a, b) || cluster.MayBeCalled(b, a)
}
