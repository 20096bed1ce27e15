//go:build broken

package cluster

// See defect.go.
var skipReadRound, keepOldLeadership, skipLeaseExtension, skipReadTerm bool

// Break switches a defect on, until mend is called. No node may be open meanwhile.
func Break(defect string) (mend func()) {
	at := map[string]*bool{
		"skipReadRound": &skipReadRound, "keepOldLeadership": &keepOldLeadership,
		"skipLeaseExtension": &skipLeaseExtension, "skipReadTerm": &skipReadTerm,
	}[defect]
	*at = true
	return func() { *at = false }
}
