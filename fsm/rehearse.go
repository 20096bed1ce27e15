package fsm

import "conclave/access"

// rehearse goes through the rest of a refused transaction, and looks at nothing but rights. It returns the first
// operation that lacks one. Otherwise a caller could try things in a transaction that is certain to be undone, and
// learn from the refusal that comes first.
//
// Whether a write creates or changes depends on the operations before it. So all but the last one create and delete
// their keys, which is undone with the transaction.
func (c *change) rehearse(ops []Operation) (at int, no *Refusal) {
	c.touched, c.work = c.touched+int(c.most-c.work), c.most // the refusal may be that no work is left
	for i := range ops {
		op := &ops[i]
		edits, no := c.allowedEdits(op)
		switch {
		case no != nil && no.Code == CodeForbidden:
			return i, no
		case no != nil && no.Code != CodeConflict, i == len(ops)-1: // a lost claim lacks no right
			return 0, nil
		}
		for _, e := range edits {
			switch {
			case e.value == nil && e.old != nil:
				c.remove(op.Store, e.old)
			case e.value != nil && (e.old == nil || !op.Kind.Computes()) &&
				(op.Kind != OpRemove || op.Options.hasInitial()):
				next := c.newEntry(e.key, e.value, e.old)
				next.Bound = op.Bind
				c.put(op.Store, next, e.old)
			}
		}
	}
	return 0, nil
}

// allowedEdits checks the rights for an operation, and returns the keys that it would write. It computes no values.
func (c *change) allowedEdits(op *Operation) (edits []edit, no *Refusal) {
	switch {
	case op.Kind.editsMany():
		if edits, no = c.editsOf(op); no == nil {
			no = c.mayEditAll(op.Store, edits)
		}
		return edits, no
	case op.Kind == OpSend: // the refusal must equal that of send, or it would reveal an earlier one
		return nil, c.s.nameField(c.rights.mayUse(op, c.ses, c), &c.rights, access.Send, op.Message.Data, c)
	case op.Kind != OpPut && op.Kind != OpDelete && !op.Kind.Computes():
		return nil, c.rights.mayUse(op, c.ses, c)
	}
	old := c.ses.Entry(op.Store, op.Key)
	if no = c.mayWrite(op, old); no == nil && op.Bind != "" {
		if bad := c.canBind(op.Bind, old); bad != nil && bad.Code == CodeForbidden {
			no = bad
		}
	}
	return []edit{{key: op.Key, old: old, value: op.Value}}, no
}

// mayUse decides about an operation that writes no entry. ses may be nil.
func (r *Rights) mayUse(op *Operation, ses *Session, state access.State) *Refusal {
	switch {
	case op.Kind == OpGet:
		return r.allow(access.Read, op.Store, op.Key, state)
	case op.Kind == OpSend:
		_, no := r.maySend(op.Message, ses, false, state)
		return no
	case op.Kind == OpDeleteMessage:
		return r.allow(access.DeleteMessage, "", op.Message.Topic, state)
	case op.Kind == OpAcquire:
		return r.allow(access.Lock, op.Store, op.Key, state)
	case op.Kind == OpRelease && op.Break:
		return r.allow(access.Break, op.Store, op.Key, state)
	}
	return nil
}
