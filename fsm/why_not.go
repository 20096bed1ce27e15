package fsm

import (
	"fmt"
	"strings"

	"conclave/access"
)

// WhyNot tells an operator why the policy refuses an action. It is "" if the role simply has no line for it. Callers
// must not learn this, and it is no part of the state.
func (v *View) WhyNot(room string, by *Caller, do access.Action, store, name string) string {
	r, no := v.Rights(room, by)
	if no.IsNotAMember() {
		return r.whyNotAMember(v.Session(room))
	}
	if no != nil || !r.bound || builtIn(r.Who.Role) {
		return ""
	}
	if do == access.Join && v.Session(room) == nil && r.mayStartByJoining() != nil {
		return r.whyNoStart()
	}
	if r.locksTheList(do, store, name) {
		return "a role with member cannot lock a member key, because that would prevent a removal"
	}
	if !r.policy.Has(r.Who.Role) {
		return fmt.Sprintf("the policy of this room has no role %q", r.Who.Role)
	}
	conditions := &unmet{state: v.s.asOf(v.Session(room))}
	if line, ok := r.policy.Why(r.Who, do, store, name, conditions); ok && conditions.last != "" {
		return line + " would allow this, but its condition does not hold: " + conditions.last
	}
	if line, ok := r.policy.Why(r.Who, access.Create, store, name, access.Whatever); ok && do == access.Change {
		return line + " allows only creating this key, and not changing it"
	}
	writes := do == access.Create || do == access.Change || do == access.Delete
	if line, ok := r.policy.Why(r.Who, access.Claim, store, name, access.Whatever); ok && writes {
		return line + " allows this only for an entry that is bound to the user's own peer: test the action claim"
	}
	return ""
}

// WhyRefused tells an operator which line of the policy has decided about a forbidden request. action and reason are
// those of the refusal. It is "" if the policy has not decided. For max_keys and max_total they are "create" and
// that name.
func (v *View) WhyRefused(room string, by *Caller, action, reason, store, name string) string {
	r, no := v.Rights(room, by)
	switch {
	case action == access.FieldMember:
		return r.whyNotAMember(v.Session(room))
	case reason == access.JoinExisting:
		return r.whyNoStart()
	}
	actions := actionsBehind(action)
	if action == "room" && no == nil && r.None() != nil {
		return fmt.Sprintf("the policy of this room allows the role %q nothing", r.Who.Role)
	}
	if no != nil || !r.bound || actions == nil {
		return ""
	}
	if s := v.Session(room); action == "write" { // the caller was not told whether there is an entry
		actions = []access.Action{access.Create, access.Claim}
		if s != nil && s.Entry(store, name) != nil {
			actions[0] = access.Change
		}
	}
	members := []string{reason}
	if reason == access.BypassTo || reason == access.BypassEphemeral {
		members = []string{access.MemberEvery, access.MemberValue}
	}
	for _, do := range actions {
		for _, member := range members {
			lines := r.policy.LinesWith(member, r.Who, do, store, name, v.s.asOf(v.Session(room)))
			if lines == nil {
				lines = r.policy.LinesWith(member, r.Who, do, store, name, access.Whatever)
			}
			if lines != nil {
				return wouldAllow(strings.Join(lines, " or "), reason)
			}
		}
	}
	for _, do := range actions {
		if why := v.WhyNot(room, by, do, store, name); why != "" {
			return why
		}
	}
	if r.May(actions[0], store, name, v.s.asOf(v.Session(room))) {
		return "" // the room has changed since
	}
	return fmt.Sprintf("no line of roles.%s allows %s here", r.Who.Role, actions[0]) + r.closestRule(store, name, actions...)
}

// closestRule continues the explanation of a request that matches no rule. It returns "" if the role has no rule for
// any of these actions.
func (r *Rights) closestRule(store, name string, actions ...access.Action) string {
	for _, do := range actions {
		if why := r.policy.ClosestRule(r.Who, do, store, name); why != "" {
			return "; " + why
		}
	}
	return ""
}

// WhyValue returns the line that allows a value, for a Create, Change or Claim that Why allows. A nil value stands for
// every value. The line is "" if the caller needs none.
func (v *View) WhyValue(room string, by *Caller, do access.Action, store, key string, value []byte) (string, bool) {
	r, no := v.Rights(room, by)
	if no != nil || !r.bound || builtIn(r.Who.Role) {
		return "", no == nil
	}
	now := v.s.asOf(v.Session(room))
	line := r.policy.LineToStore(r.Who, do, store, key, value, now)
	if line == "" && do == access.Claim && r.May(access.Delete, store, key, now) { // as in Why
		line = r.policy.LineToStore(r.Who, access.Create, store, key, value, now)
	}
	return line, line != ""
}

// unmet is an access.State in which all conditions hold. It notes the last one that does not hold in the room.
type unmet struct {
	state access.State
	last  string
}

func (u *unmet) Is(store, key string, value []byte) bool {
	if !u.state.Is(store, key, value) {
		u.last = fmt.Sprintf("%s is not %s", key, value)
	}
	return true
}
