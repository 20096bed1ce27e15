package health

import (
	"slices"
	"time"
)

// Verdicts are the verdicts of all members at one moment.
type Verdicts []Verdict

// Of returns the verdict of a member. Any other node is Silent.
func (all Verdicts) Of(id string) Verdict {
	if i := slices.IndexFunc(all, func(v Verdict) bool { return v.ID == id }); i >= 0 {
		return all[i]
	}
	return Verdict{Condition: Silent}
}

// Without returns the verdicts of the cluster that would remain after a member's removal.
func (all Verdicts) Without(id string) Verdicts {
	return all.where(func(v Verdict) bool { return v.ID != id })
}

// Voters returns the verdicts of the voters.
func (all Verdicts) Voters() Verdicts { return all.where(func(v Verdict) bool { return v.Voter }) }

// Current returns how many voters are current, and have written the log up to an index.
func (all Verdicts) Current(index uint64) int {
	return len(all.where(func(v Verdict) bool { return v.Current() && v.Match >= index }))
}

// HasQuorum reports whether the voters that Current counts are a majority.
func (all Verdicts) HasQuorum(index uint64) bool { return all.isMajority(all.Current(index)) }

// Tolerance returns how many more voters may fail.
func (all Verdicts) Tolerance() int {
	current := all.where(Verdict.Current)
	spare := max(0, len(current)-(len(all.Voters())/2+1))
	if slices.ContainsFunc(current, func(v Verdict) bool { return len(v.CannotDial) > 0 }) {
		for spare > 0 && !all.survives(current, 0, spare) {
			spare--
		}
	}
	return spare
}

// CanServe reports whether a majority of the voters is current, and can connect.
func (all Verdicts) CanServe() bool { return all.canServe(all.where(Verdict.Current)) }

// CanStop reports whether the others keep their quorum while a member is down. If the member is ready, that quorum must
// be ready too, so that a rolling restart ends at the first node that it has broken. That node may still stop.
func (all Verdicts) CanStop(id string) bool {
	others := all.Without(id).where(Verdict.Current)
	if !all.Of(id).Report.Unready {
		others = others.where(func(v Verdict) bool { return !v.Report.Unready })
	}
	return all.canServe(others)
}

// Needs reports whether the other voters that respond are no majority without a member.
func (all Verdicts) Needs(id string) bool {
	return !all.isMajority(len(all.Without(id).Voters().where(Verdict.Responds)))
}

// Replaced returns a voter that has been silent for a time, if there are more voters than wanted.
func (all Verdicts) Replaced(wanted int, after time.Duration) (dead Verdict, ok bool) {
	voters := all.Voters()
	for _, v := range voters {
		if v.Quiet > dead.Quiet && !v.Reachable {
			dead = v
		}
	}
	return dead, len(voters) > wanted && dead.Quiet >= after
}

func (all Verdicts) isMajority(count int) bool { return count > len(all.Voters())/2 }

func (all Verdicts) where(keep func(Verdict) bool) Verdicts {
	return slices.DeleteFunc(slices.Clone(all), func(v Verdict) bool { return !keep(v) })
}
