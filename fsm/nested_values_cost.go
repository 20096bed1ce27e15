package fsm

import "conclave/access"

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
