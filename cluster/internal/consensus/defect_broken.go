//go:build broken

package consensus

import (
	"sync"

	"github.com/hashicorp/raft"
)

// See defect.go.
var skipDiskWait, forgetPromises, promiseBeforeSync, countReplicas, countFourAsThree, missChangeOfMembers bool

// firstMembers holds, for each transport, the members that it saw first.
var firstMembers sync.Map

func membersInForce(t *transport, latest []raft.Server) []raft.Server {
	if !missChangeOfMembers {
		return latest
	}
	first, _ := firstMembers.LoadOrStore(t, latest)
	return first.([]raft.Server)
}

// SkipDiskWait is Break("skipDiskWait").
func SkipDiskWait() (mend func()) { return Break("skipDiskWait") }

// Break switches a defect on, until mend is called. No node may be open meanwhile.
func Break(defect string) (mend func()) {
	at := map[string]*bool{
		"skipDiskWait": &skipDiskWait, "forgetPromises": &forgetPromises, "promiseBeforeSync": &promiseBeforeSync,
		"countReplicas": &countReplicas, "countFourAsThree": &countFourAsThree,
		"missChangeOfMembers": &missChangeOfMembers,
	}[defect]
	*at = true
	return func() { *at = false }
}
