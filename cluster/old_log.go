package cluster

import (
	"github.com/hashicorp/raft"

	"conclave/cluster/internal/consensus"
	"conclave/fsm"
)

// oldLog says what earlier versions have left in the log that a node starts with.
type oldLog struct {
	any bool // it has entries from before rules had numbers
	// secondRules: an entry was written under the rules of 41fff5e. That release applied the whole log by them, also
	// entries of the first release, and clients have seen the result. So the same must be done again.
	secondRules     bool
	ofSecondRelease bool // a node of 41fff5e has registered
	ended           bool // an entry with a number was read: no old ones follow
}

// read takes the entries of the log in their order.
func (o *oldLog) read(l *raft.Log) {
	if l.Type != raft.LogCommand {
		return
	}
	entry, err := fsm.DecodeLogEntry(l.Data)
	if o.ended = err != nil || entry.Rules() > fsm.SecondRules; o.ended {
		return // whoever applies the entry reports an error
	}
	o.any = true
	o.secondRules = o.secondRules || entry.Rules() == fsm.SecondRules
	for _, b := range entry.Batches {
		if r := b.Register; r != nil && r.Process != 0 && knownRules(r) == fsm.SecondRules {
			o.ofSecondRelease = true
		}
	}
}

// readOldLog reads a log as far as earlier versions have written it.
func readOldLog(log raft.LogStore) (o oldLog, err error) {
	err = consensus.Scan(log, func(l *raft.Log) bool {
		o.read(l)
		return !o.ended && !o.ofSecondRelease
	})
	return o, err
}

// leastRules returns the lowest rules by which an entry of the log is applied.
func (o *oldLog) leastRules() int {
	if o.secondRules {
		return fsm.SecondRules
	}
	return fsm.FirstRules
}
