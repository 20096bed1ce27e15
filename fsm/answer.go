package fsm

import (
	"bytes"
	"cmp"
	"slices"
)

// answer is the remembered result of a client's request. Most requests are single writes that
// succeeded: their answers need no Result.
type answer struct {
	id      uint64
	rev     uint64
	version uint64
	flags   uint8
	asked   uint32  // checksum of the request; 0 if an older version remembered it
	by      uint64  // JoinedRev of the peer that asked, 0 if none did
	full    *Result // nil if the fields above say everything
}

const (
	answerChanged = 1 << iota
	answerApplied
	answerCreated
	answerExisted
	answerEntryRev  // Ops[0].Rev is Rev
	answerArrived   // the client has the answer to its hello, so nobody repeats that any more
	answerInFull    // its refusal counts with all its details, which earlier rules left out
	answerImmediate // it is not the outcome of a wait; set only for commands with a floor
)

const answerBytes = 48

// maxSumBytes is more than any sum that the servers compute. Only adding 0 to a longer number returns more.
const maxSumBytes = 512

// newAnswer stores a result in the least space.
func newAnswer(id uint64, r *Result) answer {
	a := answer{id: id, rev: r.Rev}
	if !r.plain() {
		full := *r
		a.full = &full
		return a
	}
	op := &r.Ops[0]
	a.version = op.Version
	a.flag(answerChanged, r.Changed)
	a.flag(answerApplied, r.Applied)
	a.flag(answerCreated, op.Created)
	a.flag(answerExisted, op.Existed)
	a.flag(answerEntryRev, op.Rev != 0)
	return a
}

func (a *answer) flag(bit uint8, set bool) {
	if set {
		a.flags |= bit
	}
}

// plain reports whether an answer can say everything without a Result.
func (r *Result) plain() bool {
	if r.Refusal != nil || r.Peer != "" || r.Key != "" || r.Gen != 0 || r.Created || len(r.Ops) != 1 ||
		r.Waiting != 0 || r.Waiter != 0 || r.Fence != 0 {
		return false
	}
	op := &r.Ops[0]
	return op.Fence == 0 && op.Entry == nil && op.Value == nil && (op.Rev == 0 || op.Rev == r.Rev)
}

// result is the remembered result, in the session that remembers it.
func (a *answer) result(session string) *Result {
	if a.full != nil {
		r := *a.full
		r.Ops = slices.Clone(r.Ops)
		return &r
	}
	op := OpResult{
		Version: a.version, Created: a.flags&answerCreated != 0, Existed: a.flags&answerExisted != 0,
	}
	if a.flags&answerEntryRev != 0 {
		op.Rev = a.rev
	}
	return &Result{
		Rev: a.rev, Session: session, Changed: a.flags&answerChanged != 0,
		Applied: a.flags&answerApplied != 0, Ops: []OpResult{op},
	}
}

// waiting reports whether the request is an acquire that still waits.
func (a *answer) waiting() bool { return a.full != nil && a.full.Waiting > 0 }

func (a *answer) size() int {
	switch {
	case a.full == nil:
		return answerBytes
	case a.flags&answerInFull != 0 && a.full.Refusal != nil:
		return answerBytes + a.full.size() + a.full.Refusal.Details.size()
	}
	return answerBytes + a.full.size()
}

// size returns about how much memory the details take, without the value, which Result.size counts.
func (d *Details) size() int {
	return 288 + len(d.Store) + len(d.Key) + len(d.Owner) + len(d.Field) + len(d.Topic) + len(d.ConditionStore) +
		len(d.ConditionKey) + len(d.Constraint)
}

// withoutValues returns the result of a command as it is remembered. Values can be large, and many answers can have a
// large one each. So only the revisions are kept, with which withValues finds the values again. A value that the same
// transaction has changed after the operation was in the state at no revision: its Rev is 0.
// Sums are kept: they are small, and a caller that draws a ticket cannot learn its number in another way.
func (c *change) withoutValues(cmd *Command, r Result) Result {
	if r.Refusal != nil && r.Refusal.Details.Value != nil {
		no := *r.Refusal
		no.Details.Value = nil
		r.Refusal = &no
	}
	if !slices.ContainsFunc(r.Ops, func(op OpResult) bool { return op.returned() > 0 }) {
		return r
	}
	r.Ops = slices.Clone(r.Ops)
	for i, asked := range cmd.Txn.branch(r.Applied) {
		stored := c.sessionOf(cmp.Or(asked.Room, cmd.Room)).packed(asked.Store, asked.Key)
		op, e := &r.Ops[i], stored.entry()
		switch {
		case op.Entry != nil:
			op.Version, op.Rev = op.Entry.Version, op.Entry.Rev
			if !stored.gave(op.Entry) {
				op.Rev = 0
			}
		case op.Version == 0: // the empty list that OpRemove returns for an absent entry
			continue
		case asked.Kind == OpAdd && len(op.Value) <= maxSumBytes && c.has(sumsAreRemembered):
			op.Value = bytes.Clone(op.Value) // it may be a part of a packed entry
			continue
		case op.Value != nil && (e == nil || !bytes.Equal(op.Value, e.Value)):
			op.Rev = 0
		}
		op.Entry, op.Value = nil, nil
	}
	return r
}

// withValues adds the values to a remembered result, as far as the entries still have the revisions of that time, and
// the caller may still read them.
func (c *change) withValues(cmd *Command, r *Result) {
	if no := r.Refusal; no != nil {
		e := c.sessionOf(no.Details.Room).Entry(no.Details.Store, no.Details.Key)
		if no.Code == CodeConflict && e != nil && e.Rev == no.Details.Rev && c.mayRead(no.Details.Store, e.Key) {
			full := *no
			full.Details.Value = e.Value
			r.Refusal = &full
		}
		return
	}
	if cmd.Kind != CommandTxn || len(r.Ops) != len(cmd.Txn.branch(r.Applied)) { // a checksum can be right by chance
		return
	}
	for i, asked := range cmd.Txn.branch(r.Applied) {
		op, e := &r.Ops[i], c.sessionOf(cmp.Or(asked.Room, cmd.Room)).Entry(asked.Store, asked.Key)
		switch {
		case asked.Kind == OpAdd && op.Value != nil && c.has(sumsAreRemembered):
			if !c.mayRead(asked.Store, asked.Key) {
				op.Value = nil
			}
		case e == nil || e.Rev != op.Rev || !c.mayRead(asked.Store, e.Key):
		case asked.Kind == OpGet:
			op.Entry, op.Version, op.Rev = e, 0, 0 // as in the first answer
		case cmd.Txn.Returns(asked.Kind) && !asked.addsToField():
			op.Value = e.Value
		}
	}
}
