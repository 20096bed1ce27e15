package health

import (
	"cmp"
	"slices"
	"time"
)

// Successor returns the running voter that is best placed to follow a leader: a current one, then the one that
// connects with most voters, then the one with most of the log, then the one with the fastest disk.
func (all Verdicts) Successor(leader string) (Verdict, bool) {
	others := all.Without(leader).Voters().where(Verdict.Responds)
	if current := others.where(Verdict.fitToLead); len(current) > 0 {
		others = current
	}
	if len(others) == 0 {
		return Verdict{}, false
	}
	slices.SortStableFunc(others, byLogAndDisk)
	reach := func(v Verdict) int { return len(all.Voters().where(v.connectsWith)) }
	return slices.MaxFunc(others, func(a, b Verdict) int { return reach(a) - reach(b) }), true
}

// Relief returns the voter to which a sick leader should hand over. lasted is how long the leader has had its
// condition. The result is false if the leader is well, or if no other voter would do better.
func (all Verdicts) Relief(leader string, lasted, timeout time.Duration) (Verdict, bool) {
	own := all.Of(leader)
	able := all.couldWrite(leader, own.Condition, timeout)
	switch own.Condition {
	case SlowMachine:
		return all.punctual(leader, own.Report.Late/fasterBy)
	case SlowDisk:
		able = able.where(func(v Verdict) bool { return v.Healthy() && v.outpaces(own.Report.Typical) })
	case DiskHangs, Stalled, LosesPackets:
	default:
		return Verdict{}, false
	}
	quorum := len(able)
	if own.Condition == Stalled { // its snapshots do not arrive either, but those of a successor would
		quorum += len(all.Voters().where(func(v Verdict) bool { return v.Restoring && v.Reachable }))
	}
	if len(able) == 0 || !all.isMajority(quorum) { // the election and all later commits would still need this node
		return Verdict{}, false
	}
	best := slices.MinFunc(able, byLogAndDisk)
	if own.Condition == DiskHangs {
		return best, true
	}
	able = able.where(func(v Verdict) bool {
		canWin := own.Condition != Stalled || v.logged() == best.logged() // a stalled leader cannot send the rest
		connected := !v.Report.LosesPackets || v.Report.ReachesOthers
		due := lasted >= patience(own.Condition, v.Report.Yields, timeout)
		return canWin && due && connected && !v.Report.Stopping
	})
	if len(able) == 0 {
		return Verdict{}, false
	}
	return slices.MinFunc(able, byLogAndDisk), true
}

// patience returns how long a leader must be sick before it hands over to a voter. It is at least the time between two
// reports. It grows steeply if that voter has lately yielded itself: the cause may be the leader's work, and then
// leadership would circle. If packets are lost it grows only once, because writes fail meanwhile.
func patience(has Condition, yields int, timeout time.Duration) time.Duration {
	if has == Stalled || has == LosesPackets {
		yields = min(yields, 1)
	}
	return timeout / 2 << (4 * min(max(yields, 0), 3))
}

// couldWrite returns the other voters that would write an entry quickly if it reached them. Under a leader that is
// stalled or loses packets, their disk times may be out of date. Then it is enough that their disks are idle. If the
// leader's disk hangs, they must also have been much faster than it is now. That includes their latest write, because
// the averages lag when all disks slow down together.
func (all Verdicts) couldWrite(leader string, has Condition, timeout time.Duration) Verdicts {
	return all.Without(leader).Voters().where(func(v Verdict) bool {
		reported := v.Report.Addr != "" && v.Condition != Ended
		takes, muchFaster := v.Report.diskTime(), all.Of(leader).Report.Pending/(fasterDisk/2)
		if has == DiskHangs && v.Report.Last > muchFaster {
			return false
		}
		outdated := has == Stalled || has == LosesPackets || has == DiskHangs && takes < muchFaster
		fast := takes <= timeout/2 || outdated && v.Report.Idle > timeout
		return reported && v.Reachable && !v.Restoring && fast
	})
}

// punctual returns the voter that would be least late as a leader, if that is below a limit.
func (all Verdicts) punctual(leader string, below time.Duration) (best Verdict, ok bool) {
	for _, v := range all.Without(leader) {
		if late := v.Report.LateAsLeader; v.fitToLead() && late < below {
			best, below, ok = v, late, true
		}
	}
	return best, ok
}

func byLogAndDisk(a, b Verdict) int {
	return cmp.Or(cmp.Compare(b.logged(), a.logged()), cmp.Compare(a.Report.Disk, b.Report.Disk))
}

// logged returns an index up to which the member has the log. Match is 0 until it has accepted a request of this term.
func (v Verdict) logged() uint64 { return max(v.Match, v.Report.Applied) }
