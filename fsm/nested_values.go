package fsm

import "conclave/access"

// Spend implements access.Budget. Checking objects and lists counts towards the work of the transaction.
func (c *change) Spend(bytes int) bool { return c.work.spend(bytes) }

// valueCheckAborted reports whether a rule may have refused a value only because the transaction had no work left.
func (c *change) valueCheckAborted() bool { return c.work < 0 && c.rights.policy.NestedValue() != "" }

// blameWork replaces a refusal by the policy if the policy could not be checked to the end. no may be nil.
func (c *change) blameWork(no *Refusal) *Refusal {
	if no == nil || no.Code != CodeForbidden || !c.valueCheckAborted() {
		return no
	}
	no = c.overWork()
	no.Details.Actual = 0 // it may include the size of values that the caller may not read
	return no
}

// nameField adds the field and the kind of constraint to the refusal of a value. The caller has either sent that value,
// or may read the one from which it was computed. no may be nil.
func (s *State) nameField(no *Refusal, r *Rights, do access.Action, value []byte, state access.State) *Refusal {
	if no == nil || no.Details.Reason != access.MemberValue || value == nil || !s.has(nestedValues) {
		return no
	}
	d := &no.Details
	_, m := r.policy.ExplainValue(r.Who, do, d.Store, d.Key+d.Topic, value, state)
	d.Field, d.Constraint = m.Field, m.Constraint
	return no
}

// nameHiddenField is nameField for a key that the caller may not read. It gives the same result for create and change,
// because a difference would tell whether the key exists.
func (c *change) nameHiddenField(no *Refusal, value []byte) *Refusal {
	for _, do := range [...]access.Action{access.Create, access.Change} {
		if no.Details.Constraint == "" {
			no = c.s.nameField(no, &c.rights, do, value, c)
		}
	}
	return no
}

// valuesCost estimates the work of checking the objects and lists of a transaction. That can be a hundred times their
// size, so a burst of such writes would stop the node for seconds if it were charged only afterwards. s may be nil.
func (r *Rights) valuesCost(s *Session, t *Txn) int {
	if s == nil || r.policy.NestedValue() == "" {
		return 0
	}
	most := int(worksFor(&s.Limits)) // the checks end when that is spent
	return min(most, max(r.branchValuesCost(s, t.Then), r.branchValuesCost(s, t.Else)))
}

func (r *Rights) branchValuesCost(s *Session, ops []Operation) (n int) {
	write := func(store, key string, value []byte) {
		n += r.policy.ValueCost(r.Who, store, key, value, access.Create, access.Change, access.Claim)
	}
	for i := range ops {
		op := &ops[i]
		if op.Message != nil {
			n += r.messageCost(op.Message)
			continue
		}
		write(op.Store, op.Key, op.Value)
		for _, set := range op.Set {
			write(op.Store, set.Key, set.Value)
		}
		if !op.Kind.Computes() {
			continue
		}
		if e := s.Entry(op.Store, op.Key); e != nil {
			write(op.Store, op.Key, e.Value)
		}
	}
	return n
}

func (r *Rights) messageCost(m *Message) int {
	return r.policy.ValueCost(r.Who, "", m.Topic, m.Data, access.Send)
}

// MessageCost estimates the work of checking the fields and items of an ephemeral message.
func (v *View) MessageCost(room string, by *Caller, m *Message) int {
	r, no := v.Rights(room, by)
	if no != nil || !r.bound {
		return 0
	}
	return r.messageCost(m)
}
