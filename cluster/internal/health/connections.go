package health

import "slices"

// Connections is what a voter has found out by dialing the other voters, on its leader's request.
type Connections struct {
	DialsLeader bool
	// TwoWay is how many voters other than the leader it can dial, and be dialed by. Those that are stopping or whose
	// disks hang do not count, and it is 0 if that applies to the voter itself.
	TwoWay int
}

// LacksReports reports whether most voters have fallen silent, although the leader is still in office.
func (all Verdicts) LacksReports() bool {
	return !all.isMajority(len(all.Voters().where(func(v Verdict) bool { return v.Condition <= Unknown })))
}

// BetterConnected returns the voter to which a leader should hand over because most voters cannot connect to it. found
// has the responses of the voters by their IDs.
//
// Only a failed dial counts against the leader, never a late report or a missing response. The successor must have
// two-way connections with a majority, so it has no reason to hand over again.
func (all Verdicts) BetterConnected(leader string, found map[string]Connections) (Verdict, bool) {
	others := all.Without(leader).Voters()
	connected := others.where(func(v Verdict) bool {
		c, responded := found[v.ID]
		return v.Condition <= Unknown || v.Reachable && (!responded || c.DialsLeader)
	})
	if all.isMajority(1 + len(connected)) {
		return Verdict{}, false
	}
	reach := func(v Verdict) int {
		c := found[v.ID]
		if c.DialsLeader && c.TwoWay > 0 {
			return c.TwoWay + 2
		}
		return c.TwoWay + 1
	}
	able := others.where(func(v Verdict) bool { return v.Reachable && !v.Restoring && all.isMajority(reach(v)) })
	if len(able) == 0 {
		return Verdict{}, false
	}
	slices.SortFunc(able, byLogAndDisk)
	return slices.MaxFunc(able, func(a, b Verdict) int { return reach(a) - reach(b) }), true
}
