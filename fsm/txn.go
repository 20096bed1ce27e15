package fsm

import (
	"bytes"
	"cmp"
	"slices"

	"conclave/access"
)

// maxResultBytes is the most bytes that one transaction returns: entries that it gets, and values that it
// computes.
const maxResultBytes = MaxCommandBytes

// txn runs the branch that the conditions choose. If a branch has more than one operation, the caller has set
// a mark and undoes a refused transaction.
func (c *change) txn(t *Txn, r *Result) *Refusal {
	c.most = max(worksFor(&c.ses.Limits), c.earlier.work)
	c.work = c.most - c.earlier.work
	for i := range t.If {
		if no := c.mayAsk(&t.If[i]); no != nil {
			return no
		}
	}
	passed, no := c.testFields(t.If)
	if no != nil {
		return no
	}
	if r.Applied = passed && c.allHold(t.If); c.work < 0 {
		return c.overWork()
	}
	ops := t.branch(r.Applied)
	if len(ops) > 0 {
		r.Ops = make([]OpResult, len(ops))
	}
	total := c.earlier.returned
	c.several, c.blindFault, c.created, c.stepped = len(ops) > 1, false, nil, nil
	for i := range ops {
		c.operationAt = i
		// Each operation sees what the earlier ones wrote.
		no, next := c.operation(&ops[i], &r.Ops[i]), i
		if !t.Returns(ops[i].Kind) {
			r.Ops[i].Value = nil
		}
		if total += r.Ops[i].returned(); no == nil && total > maxResultBytes {
			no, next = overLimit("result_bytes", maxResultBytes, total), i+1
		}
		if no == nil {
			continue
		}
		if no.Code != CodeForbidden && c.rights.bound && !builtIn(c.rights.Who.Role) && c.has(rightsComeFirst) {
			if at, lacks := c.rehearse(ops[next:]); lacks != nil {
				return t.at(next+at, lacks)
			}
		}
		return c.redact(t.at(i, no), &ops[i])
	}
	if c.created != nil || c.stepped != nil {
		if i, no := c.resultWithinMaxKeys(); no != nil {
			return c.redact(t.at(i, no), &ops[i])
		}
	}
	if c.blindFault {
		no := Forbidden(access.Read, "", "")
		no.Message = "an operation does not work on a value that the caller may not read"
		return no
	}
	c.noteClaims(t, ops)
	return nil
}

// Returns reports whether the result of such an operation has a value in this transaction.
func (t *Txn) Returns(kind OpKind) bool {
	return kind == OpGet || kind == OpAdd || kind.Computes() && !t.SumsOnly
}

// at adds the index of an operation to its refusal.
func (t *Txn) at(i int, no *Refusal) *Refusal {
	if !t.Single {
		no.Details.Index = &i
	}
	return no
}

// branch returns the operations that run if the conditions hold, or if they do not.
func (t *Txn) branch(applied bool) []Operation {
	if applied {
		return t.Then
	}
	return t.Else
}

// allHold reports whether all conditions are true.
func (c *change) allHold(conditions []Condition) bool {
	// 1 is equal to 1.000… with any number of zeros. Once that is known, the short text stands in for the stored one.
	standIns := map[packedEntry]*Entry{}
	for i := range conditions {
		cond := &conditions[i]
		s := c.sessionOf(cond.Room)
		stored := s.packed(cond.Store, cond.Key)
		e := cmp.Or(standIns[stored], stored.entry())
		if !c.holds(cond, s, e) {
			return false
		}
		if value := cond.If.Value; cond.Session == "" && value != nil && len(value) < len(e.Value)/4 {
			short := *e
			short.Value, standIns[stored] = value, &short
		}
	}
	return true
}

// holds reports whether a condition is true of its session and entry. One on a fence is true only for the owner of that
// grant.
func (c *change) holds(cond *Condition, s *Session, e *Entry) bool {
	if cond.Session != "" {
		return cond.Session == s.ID
	}
	if cond.Prefix != nil {
		return c.prefixHolds(cond, s)
	}
	if cond.Fence != 0 && !s.Lock(cond.Store, cond.Key).Guards(c.caller.LockOwner(), cond.Fence) {
		return false
	}
	return c.matches(&cond.If, e)
}

// matches reports whether an entry is as x says, and adds what the comparison costs.
func (c *change) matches(x *If, e *Entry) bool {
	c.touched += x.cost(e)
	return x.holds(e)
}

// holds reports whether an entry is as x says. e is nil if the entry is absent.
func (x *If) holds(e *Entry) bool {
	var version, rev uint64
	if e != nil {
		version, rev = e.Version, e.Rev
	}
	switch {
	case x.Rev != nil && *x.Rev != rev, x.Version != nil && *x.Version != version:
		return false
	case x.Absent && e != nil, x.Exists && e == nil:
		return false
	}
	return x.Value == nil || e != nil && EqualJSON(x.Value, e.Value)
}

// excludes reports whether x fails just because the entry exists, or because it does not. Both may be nil.
func (x *If) excludes(e *Entry) bool {
	switch {
	case x == nil:
		return false
	case e == nil:
		return !x.holds(nil)
	}
	return x.Absent || x.Rev != nil && *x.Rev == 0 || x.Version != nil && *x.Version == 0
}

// operation runs one operation. If it refuses, it has changed nothing.
func (c *change) operation(op *Operation, r *OpResult) *Refusal {
	switch op.Kind {
	case OpGet, OpSend, OpDeleteMessage, OpAcquire, OpRelease: // the others count the entries that they change
		c.touched += entryCost
	}
	switch op.Kind {
	case OpGet:
		if no := c.allow(access.Read, op.Store, op.Key); no != nil {
			return no
		}
		r.Entry = c.sessionOf(op.Room).Entry(op.Store, op.Key)
		return nil
	case OpPut:
		return c.opPut(op, r)
	case OpDelete:
		return c.opDelete(op, r)
	case OpMerge, OpReplace, OpDeletePrefix:
		return c.opEdit(op, r)
	case OpSend:
		return c.send(op.Message)
	case OpDeleteMessage:
		return c.opDeleteMessage(op, r)
	case OpAcquire:
		return c.opAcquire(op, r)
	case OpRelease:
		return c.opRelease(op)
	}
	if op.Kind.Computes() {
		return c.opCompute(op, r)
	}
	return badRequest("do", "unknown operation")
}

// opPut stores a given value. It checks everything in the protocol's order (rights, limits, lock, condition) before it
// changes anything. Without TTL and Bind it clears those of the old entry.
func (c *change) opPut(op *Operation, r *OpResult) *Refusal {
	old := c.ses.Entry(op.Store, op.Key)
	if no := c.mayWrite(op, old); no != nil {
		return no
	}
	if c.lostRace(op, old) {
		return c.checkWrite(op, old)
	}
	if no := c.fits(op, op.Value, old); no != nil {
		return no
	}
	if no := c.checkWrite(op, old); no != nil {
		return no
	}
	c.touched += storeCost(op.Value)
	e := c.newEntry(op.Key, op.Value, old)
	c.setEnds(e, op)
	if c.isClaim(op) {
		if no := c.limitClaim(op, e, old); no != nil {
			return no
		}
	}
	c.store(op.Store, e, old)
	r.Version, r.Rev, r.Created = e.Version, e.Rev, old == nil
	return nil
}

// opCompute stores a value that is computed from the old one. It checks in the same order as opPut; an old
// value that the operation cannot work on counts as a failed condition.
//
// A caller that may not read the entry gets no value, and always makes a new revision: otherwise the answer would tell
// whether the entry has the value that the caller has guessed.
func (c *change) opCompute(op *Operation, r *OpResult) *Refusal {
	old := c.ses.Entry(op.Store, op.Key)
	if no := c.mayWrite(op, old); no != nil {
		return no
	}
	if c.lostRace(op, old) {
		return c.checkWrite(op, old)
	}
	reads := c.mayRead(op.Store, op.Key)
	var before []byte
	if old != nil {
		before = old.Value
	}
	value, wrong := c.compute(op, before)
	switch {
	case wrong != nil || value == nil:
	case len(value) > maxResultBytes: // check before storing: a single operation is not undone
		wrong = overLimit("result_bytes", maxResultBytes, len(value))
	default:
		wrong = c.fits(op, value, old)
	}
	// What is wrong with a value that the caller may not read comes last, and in a transaction without any details.
	// Otherwise requests that are certain to be refused could find the value by trial.
	blind := wrong != nil && !reads && old != nil && c.has(rightsComeFirst)
	switch {
	case blind && c.several:
		c.blindFault, value, wrong = true, before, nil
	case !blind && wrong != nil && (wrong.Code == CodeBadRequest || wrong.Code == CodeLimitExceeded):
		return wrong
	}
	if no := c.checkWrite(op, old); no != nil {
		return no
	}
	switch {
	case wrong != nil && wrong.Code == CodeConflict:
		no := conflict(op.Store, op.Key, old)
		no.Message, no.Details.Reason = wrong.Message, wrong.Details.Reason
		return no
	case wrong != nil:
		return wrong
	case value == nil: // OpRemove on an absent entry
		r.Value = []byte("[]")
		return nil
	case reads && old != nil && bytes.Equal(value, before) && op.TTL == 0 && op.Bind == "":
		r.Value, r.Version, r.Rev = op.result(before), old.Version, old.Rev
		return nil
	}
	if no := c.mayStore(writeOver(old), op.Store, op.Key, value); no != nil {
		return no
	}
	value = bytes.Clone(value) // a small result must not keep the buffer in which it was computed, or the request
	e := c.newEntry(op.Key, value, old)
	e.keepEnds(old)
	c.setEnds(e, op)
	c.store(op.Store, e, old)
	r.Version, r.Rev, r.Created = e.Version, e.Rev, old == nil
	if reads {
		r.Value = op.result(value)
	}
	return nil
}

// lostRace reports whether a write "only if absent" has found an entry. Its caller may have no right but to create one,
// so the refusal must not depend on the size or type of the value.
func (c *change) lostRace(op *Operation, old *Entry) bool {
	return c.rights.bound && old != nil && op.If.excludes(old) && c.has(conditionChoosesRight)
}

// newEntry returns the entry that replaces old, without a TTL or a bound peer. old is nil if the entry is
// absent.
func (c *change) newEntry(key string, value []byte, old *Entry) *Entry {
	e := &Entry{
		Key: key, Value: value, Version: 1, Rev: c.rev, CreatedRev: c.rev, By: c.by, At: c.wall,
		Address: c.caller.Address,
	}
	if old != nil {
		e.Version, e.CreatedRev = old.Version+1, old.CreatedRev
	}
	return e
}

// keepEnds copies the TTL and the bound peer of the old entry.
func (e *Entry) keepEnds(old *Entry) {
	if old != nil {
		e.Expires, e.ExpiresAt, e.Bound = old.Expires, old.ExpiresAt, old.Bound
	}
}

// setEnds sets the TTL and the bound peer that an operation names.
func (c *change) setEnds(e *Entry, op *Operation) {
	if op.TTL > 0 {
		e.Expires, e.ExpiresAt = c.s.now+op.TTL, c.wall+op.TTL
	}
	if op.Bind != "" {
		e.Bound = op.Bind
	}
}

// store stores an entry and emits the event. It announces the deadline of an entry again even if that has not
// changed: the running timer names the old revision and will do nothing.
func (c *change) store(name string, e, old *Entry) {
	if e.Expires != 0 {
		c.deadline(entryDeadline(name, e))
	}
	p := c.put(name, e, old)
	c.addChurn(entryHead + size(e.Key, e.Value))
	c.emitPut(p, e, old)
}

// opDelete deletes an entry. If the entry is absent it succeeds and changes nothing, but only if the caller
// may write the key.
func (c *change) opDelete(op *Operation, r *OpResult) *Refusal {
	old := c.ses.Entry(op.Store, op.Key)
	if no := c.mayWrite(op, old); no != nil {
		return no
	}
	if no := c.checkWrite(op, old); no != nil || old == nil {
		return no
	}
	r.Existed = true
	c.delete(op.Store, old, "deleted")
	return nil
}

// delete deletes an entry and emits the event with the reason.
func (c *change) delete(store string, e *Entry, reason string) {
	c.noteEndedHold(store, e)
	c.remove(store, e)
	c.addChurn(0)
	c.emit((&Event{Type: EventDelete, Store: store, Key: e.Key, Reason: reason, previousRev: e.Rev}).replacing(e))
}

// checkWrite checks the peer to bind to, then the lock on the key, then the condition of the operation.
func (c *change) checkWrite(op *Operation, old *Entry) *Refusal {
	if op.Bind != "" {
		if no := c.canBind(op.Bind, old); no != nil {
			return no
		}
	}
	if no := c.checkFence(op.Store, op.Key, op.Fence); no != nil {
		return no
	}
	if op.If != nil && !c.matches(op.If, old) {
		return conflict(op.Store, op.Key, old)
	}
	return nil
}

// checkFence refuses a write that the lock on its key forbids. While the lock is held, only its holders may
// write, each with the fence of its own grant. A key that the same transaction has locked needs no fence:
// nobody else can have got the lock in between.
//
// During its delay a lock has no holder. So a write without a fence is allowed, and a late write with the
// fence of the expired lease is refused.
func (c *change) checkFence(store, key string, fence uint64) *Refusal {
	if c.ses.locks.len() == 0 && fence == 0 || skipFenceCheck {
		return nil
	}
	l, owner := c.ses.Lock(store, key), c.caller.LockOwner()
	switch {
	case !l.Held() && fence == 0:
		return nil
	// Check the holder too: the transaction may have released the lock since, and another may have it.
	case fence == 0 && l.Holder(owner) != nil && slices.Contains(c.acquired, place(store, key)):
		return nil
	case fence == 0:
		return c.ses.locked(store, key, l)
	case !l.Guards(owner, fence):
		return staleFence(store, key, c.currentFence(l))
	}
	return nil
}

// conflict refuses a write whose condition failed, and returns the present entry, so that the caller can try
// again.
func conflict(store, key string, e *Entry) *Refusal {
	exists := e != nil
	no := &Refusal{
		Code: CodeConflict, Message: "the entry is not as expected",
		Details: Details{Store: store, Key: key, Exists: &exists},
	}
	if exists {
		no.Details.Version, no.Details.Rev, no.Details.Value = e.Version, e.Rev, e.Value
	}
	return no
}
