package fsm

import "conclave/access"

// Tallies are derived from the state by each node. The state machine knows only their right in policies.

// TallyMinimums is access.Policy.TallyMinimums. It is empty for a caller that no policy binds, which may read all keys.
func (r *Rights) TallyMinimums(store, prefix string, state access.State) []int {
	if !r.bound {
		return nil
	}
	return r.policy.TallyMinimums(r.Who, store, prefix, state)
}

// TallyRights is access.Policy.TallyRights. Like TallyMinimums, it is empty for a caller that no policy binds.
func (r *Rights) TallyRights(store, prefix string, state access.State) []access.TallyRight {
	if !r.bound {
		return nil
	}
	return r.policy.TallyRights(r.Who, store, prefix, state)
}

// AsState returns the session's entries for the conditions of a policy. s may be nil.
func (s *Session) AsState() access.State { return asOf{Session: s} }

// ForbiddenTally refuses the tally of a prefix.
func ForbiddenTally(store, prefix string) *Refusal {
	return &Refusal{
		Code:    CodeForbidden,
		Message: forbiddenMessage("tally") + "; it needs tally for exactly this prefix, or read for all its keys",
		Details: Details{Action: access.Tally.String(), Store: store, Key: prefix},
	}
}
