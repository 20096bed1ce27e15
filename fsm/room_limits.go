package fsm

import "fmt"

// raiseLimits gives the live session the profile and the limits of a command. Its other settings stay. No limit may
// shrink, because the session may already hold more, and peers have planned with the limits of their hello.
func (c *change) raiseLimits(o *Open) *Refusal {
	if no := c.mayRaiseTo(o.Profile); no != nil {
		return no
	}
	was, next := &c.ses.Limits, &o.Limits
	for _, l := range [...]struct {
		name      string
		was, next int
	}{
		{"value_bytes", was.ValueBytes, next.ValueBytes},
		{"keys_per_store", was.KeysPerStore, next.KeysPerStore},
		{"stores", was.Stores, next.Stores},
		{"session_bytes", was.SessionBytes, next.SessionBytes},
		{"peers", was.Peers, next.Peers},
		{"peer_data_bytes", was.PeerDataBytes, next.PeerDataBytes},
		{"message_bytes", was.MessageBytes, next.MessageBytes},
		{"locks", was.Locks, next.Locks},
		{"lock_waiters", was.LockWaiters, next.LockWaiters},
		{"writes_per_s", was.WritesPerS, next.WritesPerS},
		{"writes_burst", was.WritesBurst, next.WritesBurst},
	} {
		if l.next < l.was {
			return &Refusal{
				Code:    CodeConflict,
				Message: fmt.Sprintf("the profile %q would lower %s from %d to %d", o.Profile, l.name, l.was, l.next),
				Details: Details{Reason: "lower_limit"},
			}
		}
	}
	if s := c.ses; c.s.mayOutgrow(was, s.Lasting, c.policy) && !c.s.mayOutgrow(next, true, c.policy) && !s.FitsIn(*next) {
		return &Refusal{
			Code:    CodeConflict,
			Message: fmt.Sprintf("a backend has stored more in this room than the profile %q allows", o.Profile),
			Details: Details{Reason: "lower_limit"},
		}
	}
	if *was != *next || c.ses.Profile != o.Profile {
		s := c.write()
		s.Profile, s.Limits = o.Profile, o.Limits
		c.changed = true
	}
	return nil
}

// mayRaiseTo refuses any other profile than the one that the room's policy names.
func (c *change) mayRaiseTo(profile string) *Refusal {
	name := c.policy.policyOrNil().Profile()
	if name == "" || name == profile {
		return nil
	}
	return &Refusal{
		Code:    CodeForbidden,
		Message: fmt.Sprintf("the policy of this room names the profile %q; change the policy first", name),
		Details: Details{Action: "profile"},
	}
}
