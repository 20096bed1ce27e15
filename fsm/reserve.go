package fsm

import "fmt"

// withinShare checks one of the session's limits, of which the policy may reserve a part for hosts and backends. A
// reserve never takes the last one.
func (c *change) withinShare(limit string, most, actual int) *Refusal {
	switch share := int(c.shareOf(int64(most))); {
	case actual <= share:
		return nil
	case share == most:
		return overLimit(limit, most, actual)
	default:
		return reserved(overLimit(limit, share, actual))
	}
}

func reserved(no *Refusal) *Refusal {
	no.Message, no.Details.Reason = no.Message+"; the policy reserves the rest for hosts", "reserve"
	return no
}

// unreserved is shareOf for the limits that a reserve has covered only since reserveCoversAll.
func (c *change) unreserved(most int) int {
	if !c.has(reserveCoversAll) {
		return most
	}
	return int(c.shareOf(int64(most)))
}

// withinLock checks the number of a lock's waiters or holders.
func (c *change) withinLock(limit string, actual int) *Refusal {
	most := c.ses.Limits.LockWaiters
	if c.has(reserveCoversAll) {
		return c.withinShare(limit, most, actual)
	}
	if actual > most {
		return overLimit(limit, most, actual)
	}
	return nil
}

// shareOf returns how much of a limit the caller may use.
func (c *change) shareOf(most int64) int64 {
	reserve := c.rights.Reserve()
	if reserve == 0 || most <= 1 {
		return most
	}
	return max(1, most*int64(100-reserve)/100)
}

// checkProfile refuses to open a session with another profile than that of the policy. The node that has chosen it was
// behind, and chooses again when the client retries.
func (c *change) checkProfile(o *Open) *Refusal {
	name := c.policy.policyOrNil().Profile()
	if name == "" || name == o.Profile {
		return nil
	}
	if o.Raise { // the caller has chosen it, not the node
		return c.mayRaiseTo(o.Profile)
	}
	return &Refusal{
		Code: CodeUnavailable, Message: fmt.Sprintf("the policy of this room has just chosen the profile %q", name),
		Details: Details{Reason: "profile"},
	}
}
