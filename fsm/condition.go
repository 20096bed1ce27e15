package fsm

import "conclave/access"

// nameCondition marks a refusal of the policy that is due only to a `while` condition, so that an app can say "the poll
// is closed" instead of "you may not vote". It names the condition's key if the caller may read it. ses is the session
// by which the conditions were judged; it and no may be nil.
func (s *State) nameCondition(no *Refusal, r *Rights, ses *Session) *Refusal {
	if no == nil || no.Code != CodeForbidden || no.Details.Reason != "" || !r.bound || !s.has(conditionsAreNamed) {
		return no
	}
	d := &no.Details
	for _, do := range actionsBehind(d.Action) {
		now, failed := s.asOf(ses), &failedConditions{state: s.asOf(ses), rights: r}
		if r.May(do, d.Store, d.Key+d.Topic, now) || !r.May(do, d.Store, d.Key+d.Topic, failed) {
			continue
		}
		d.Reason, d.ConditionStore, d.ConditionKey = "condition", failed.store, failed.key
		no.Message = "the caller's role allows this only while a condition of the policy holds: " + d.Action
		break
	}
	return no
}

// actionsBehind returns the actions whose conditions may have caused the refusal of an action. "write" stands for all
// of them, so that the result does not tell whether there is an entry.
func actionsBehind(action string) []access.Action {
	switch do, ok := access.ActionNamed(action); {
	case action == "write":
		return []access.Action{access.Create, access.Change, access.Claim}
	case do == access.Create || do == access.Change:
		return []access.Action{do, access.Claim}
	case ok:
		return []access.Action{do}
	}
	return nil
}

// failedConditions is an access.State in which all conditions hold. It notes the first entry that the caller may read
// and whose condition does not hold in the room.
type failedConditions struct {
	state      access.State
	rights     *Rights
	store, key string
}

func (f *failedConditions) Is(store, key string, value []byte) bool {
	if f.key == "" && !f.state.Is(store, key, value) && f.rights.May(access.Read, store, key, nil) {
		f.store, f.key = store, key
	}
	return true
}
