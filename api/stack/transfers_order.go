package stack

import (
	"fmt"
	"strconv"

	"conclave/client"
	"conclave/cluster/sim"
	"conclave/fsm"
)

// takesSeals reports whether some node knows that the rules with seals have begun.
func (w *world) takesSeals() bool {
	for _, server := range w.Servers() {
		if node := server.Node(); node != nil && node.View().Rules() > fsm.FourteenthRules {
			return true
		}
	}
	return false
}

// checkOrder (G11) finds the calls that were applied to a room after a later call of their client, although the client
// had given them up before. It also returns how many were given up.
func (b *ledger) checkOrder(log *sim.Log) (abandoned int, wrong []error) {
	revs := map[string]map[string]uint64{} // by id and room
	for _, f := range log.Frames {
		for _, e := range f.Events {
			if e.Type != fsm.EventPut || e.Key != "last" {
				continue
			}
			id := string(e.Entry.Value)
			if revs[id] == nil {
				revs[id] = map[string]uint64{}
			}
			revs[id][f.Room] = e.Rev
		}
	}
	for _, late := range b.transfers {
		if !late.sealable || !client.MayHaveApplied(late.err) {
			continue
		}
		abandoned++
		for _, next := range b.transfers {
			if next.by != late.by || !next.began.After(late.ended) || !next.applied {
				continue
			}
			for room, rev := range revs[strconv.Quote(next.id)] {
				if revs[strconv.Quote(late.id)][room] > rev {
					wrong = append(wrong, fmt.Errorf("overtaken: %s was given up, and applied to %s after %s", late.id, room, next.id))
				}
			}
		}
	}
	return abandoned, wrong
}
