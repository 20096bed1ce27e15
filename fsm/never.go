package fsm

import (
	"cmp"
	"slices"

	"conclave/access"
)

// What a caller may never do, whatever is in the room. Package api asks this; the state machine does not.

// None refuses a caller that has no right at all in the room. It must not even learn whether there is a session.
func (r *Rights) None() *Refusal {
	if !r.bound || r.policy.Allows(r.Who) {
		return nil
	}
	return &Refusal{
		Code: CodeForbidden, Message: "the caller's role has no rights in this room", Details: Details{Action: "room"},
	}
}

// Never refuses a command that need not be logged, because its caller lacks a right.
func (r *Rights) Never(c *Command) *Refusal {
	switch {
	case c.Caller.Kind == CallerPeer && r.Who.Role == "": // it has left, and must be told so
		return nil
	case c.Idem != "": // it may be a repeat, which gets the answer of the first request
		return nil
	case c.Kind == CommandTxn && r.None() == nil && (!c.Txn.Single || c.Txn.Then[0].Kind.editsMany()):
		return nil // the state machine says more exactly which right is missing
	}
	no := r.Lacks(c)
	if no != nil && no.Details.Reason == access.MemberValue {
		return nil // which field of a message is at fault depends on the rules whose conditions hold
	}
	return no
}

// MayChange reports whether a command could change a room with these rights. Unlike Never, it ignores whether the command
// needs the log for its response.
func (r *Rights) MayChange(c *Command) bool {
	if r.None() != nil || r.Lacks(c) != nil {
		return false
	}
	if !r.bound || c.Kind != CommandTxn {
		return true
	}
	mayWrite := func(branch []Operation) bool {
		return slices.ContainsFunc(branch, isWrite) && r.lacksForTxn(&Txn{Then: branch}) == nil
	}
	return mayWrite(c.Txn.Then) || len(c.Txn.If) > 0 && mayWrite(c.Txn.Else)
}

// Lacks refuses a command that needs a right which its caller has in no state of the room.
func (r *Rights) Lacks(c *Command) *Refusal {
	if !r.bound {
		return nil
	}
	switch c.Kind {
	case CommandOpen:
		return r.ever(access.Open, "", "")
	case CommandEnd:
		return r.ever(access.End, "", "")
	case CommandJoin:
		return r.ever(access.Join, "", "")
	case CommandAcquire:
		return r.ever(access.Lock, c.Acquire.Store, c.Acquire.Key)
	case CommandBar:
		return r.mayBarByName()
	case CommandLeave, CommandUnbar:
		if !c.cleansUp() {
			return r.ever(access.RemovePeer, "", "")
		}
	case CommandSetPeer:
		if role := c.SetPeer.Role; role != nil {
			return r.ever(access.SetRole, "", *role)
		}
	case CommandTxn:
		return r.lacksForTxn(c.Txn)
	}
	return nil
}

func (r *Rights) lacksForTxn(t *Txn) *Refusal {
	for i := range t.If {
		if cond := &t.If[i]; cond.reads() && !r.May(access.Read, cond.Store, cond.Key, nil) {
			return Forbidden(access.Read, cond.Store, cond.Key)
		} else if cond.Prefix != nil {
			if no := r.mayReadAll(cond.Store, cond.Key); no != nil {
				return no
			}
		}
	}
	if len(t.If) > 0 { // the state chooses the branch
		return nil
	}
	for i := range t.Then {
		if no := r.lacksForOperation(&t.Then[i]); no != nil {
			return t.at(i, no)
		}
	}
	return nil
}

func (r *Rights) lacksForOperation(op *Operation) (no *Refusal) {
	claims := op.Kind == OpDelete || op.Kind == OpPut && op.Bind != ""
	if claims && r.May(access.Claim, op.Store, op.Key, access.Whatever) {
		return nil
	}
	if op.Kind.Stores() {
		return r.everWrites(op.Store, op.Key)
	}
	switch op.Kind {
	case OpDelete:
		return r.ever(access.Delete, op.Store, op.Key)
	case OpReplace, OpDeletePrefix:
		return r.mayTouch(op.Store, op.Key, access.Whatever)
	case OpMerge:
		for i := 0; no == nil && i < len(op.Set); i++ {
			no = r.everWrites(op.Store, op.Set[i].Key)
		}
		for i := 0; no == nil && i < len(op.Delete); i++ {
			no = r.ever(access.Delete, op.Store, op.Delete[i])
		}
		return no
	}
	return r.mayUse(op, nil, access.Whatever)
}

func (r *Rights) ever(do access.Action, store, name string) *Refusal {
	return r.allow(do, store, name, access.Whatever)
}

func (r *Rights) everWrites(store, key string) *Refusal {
	if r.May(access.Create, store, key, access.Whatever) || r.May(access.Change, store, key, access.Whatever) {
		return nil
	}
	no := Forbidden(access.Change, store, key)
	no.Details.Action, no.Message = "write", forbiddenMessage("write")
	if r.May(access.Claim, store, key, access.Whatever) {
		no.Message += claimHint
	}
	return no
}

// Hides returns the refusal that the caller gets in place of an answer which would tell whether the room has a session,
// and nil if the answer stands. no is the refusal in that answer, if any. The command has changed nothing.
func (r *Rights) Hides(c *Command, no *Refusal) *Refusal {
	none := r.None()
	ofSession := no != nil && (no.Code == CodeNoSession || no.Code == CodeSessionEnded || no.Code == CodeNotFound ||
		no.Code == CodeForbidden && no.Details.Action == access.Open.String())
	if c.Caller.Kind == CallerPeer || none == nil && !ofSession {
		return nil
	}
	return cmp.Or(r.Lacks(c), none)
}
