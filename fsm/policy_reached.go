package fsm

import "conclave/access"

// ReachedLimit is one of a policy's limits that leaves its users no room.
type ReachedLimit struct {
	Limit       string
	Max, Actual int64
}

// WouldReach returns the limits that users would meet at once if the policy were set for a pattern. It looks at all
// sessions, because their use is counted only under a policy that has limits.
func (v *View) WouldReach(rooms string, policy *access.Policy) (reached []ReachedLimit) {
	if policy.Limits == (access.Limits{}) {
		return nil
	}
	var used Totals
	isSet := func(pattern string) bool { return pattern == rooms || v.s.policies.has(pattern) }
	v.s.rooms.scan("", "", func(room string, ses *Session) bool {
		if pattern, _ := access.Choose(room, isSet); pattern == rooms {
			used = used.plus(1, ses.underPolicy())
		}
		return true
	})
	user := change{rights: Rights{policy: policy}}
	for _, l := range [...]ReachedLimit{
		{"rooms", user.shareOf(policy.Limits.Rooms), int64(used.Rooms)},
		{"bytes", user.shareOf(policy.Limits.Bytes), int64(used.Bytes)},
		{"peers", user.shareOf(policy.Limits.Peers), int64(used.Peers)},
	} {
		if l.Max > 0 && l.Actual >= l.Max {
			reached = append(reached, l)
		}
	}
	return reached
}
