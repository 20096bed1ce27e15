package api

import (
	"conclave/client/wire"
	"conclave/fsm"
)

// This file makes the state machine's operations from the members of requests. HTTP, sockets and transactions share it,
// so a verb means the same everywhere. To add a verb, extend operation, appendOpResult and fsm.OpKind. The verbs that
// compute values are in edits.go.

// maxOperations is the most operations of each branch of a transaction, and the most conditions (docs/api.md,
// "Transactions").
const maxOperations = fsm.MaxOperations

// The bounds of durations in requests, in milliseconds. The protocol sets those of a lock's TTL; the others keep sums
// of times far from overflow.
const (
	minLockTTL  = 1_000
	maxLockTTL  = 24 * 3_600_000
	maxEntryTTL = 365 * 24 * 3_600_000
	maxWait     = 24 * 3_600_000

	maxPermits   = 100_000 // the session's limit lock_waiters is lower
	maxLockDelay = 3_600_000
)

// operation takes the members of a verb, from a socket's request or from an operation of a transaction. by
// is the caller. The caller of this method calls done.
func (o *object) operation(do string, by fsm.Caller) fsm.Operation {
	if do == "send" { // the only verb without a store
		if o.flag("ephemeral") {
			o.refuse("ephemeral", "is not possible in a transaction, which is logged")
		}
		return fsm.Operation{Kind: fsm.OpSend, Message: o.message()}
	}
	op := fsm.Operation{Store: o.store()}
	switch do {
	case "get":
		op.Kind = fsm.OpGet
	case "put":
		op.Kind = fsm.OpPut
		op.Value = o.required("value")
	case "update", "append", "remove", "add", "patch":
		o.computation(do, &op)
	case "merge", "replace":
		o.storeEdit(do, &op)
		return op
	case "delete":
		if op.Kind = fsm.OpDelete; o.has("prefix") {
			o.deletePrefix(&op)
			return op
		}
	case "acquire":
		op.Kind = fsm.OpAcquire
		op.Lock = o.lockRequest(by)
	case "release":
		op.Kind = fsm.OpRelease
		if !o.has("fence") {
			o.refuse("fence", "is missing")
		}
	default:
		o.refuse("do", "unknown verb %q", do)
		return op
	}
	// Take only the members that the verb has. done refuses the others, so a fence on a get is an error.
	op.Key = o.key()
	if stores(op.Kind) {
		op.TTL, _ = o.number("ttl_ms", 1, maxEntryTTL)
		op.Bind = o.bind(by)
	}
	if stores(op.Kind) || op.Kind == fsm.OpDelete {
		op.If = o.condition()
	}
	if op.Kind != fsm.OpGet && op.Kind != fsm.OpAcquire {
		op.Fence = o.fence()
	}
	return op
}

// stores reports whether an operation stores one entry.
func stores(kind fsm.OpKind) bool { return kind == fsm.OpPut || computes(kind) }

// computes reports whether an operation computes the value that it stores.
func computes(kind fsm.OpKind) bool {
	switch kind {
	case fsm.OpUpdate, fsm.OpAppend, fsm.OpRemove, fsm.OpAdd, fsm.OpPatch:
		return true
	}
	return false
}

// required takes a required member of any type.
func (o *object) required(name string) []byte {
	raw := o.raw(name)
	if raw == nil {
		o.refuse(name, "is missing")
	}
	return raw
}

// fence takes a fence, 0 if it is absent.
func (o *object) fence() uint64 {
	if n := o.counter("fence", 1); n != nil {
		return *n
	}
	return 0
}

// bind takes the peer that an entry is bound to: a peer's id, or true for the caller.
func (o *object) bind(by fsm.Caller) string {
	raw := o.raw("bind")
	switch {
	case raw == nil:
		return ""
	case string(raw) == "true" && by.Kind == fsm.CallerPeer:
		return by.Peer
	}
	peer, ok := decodeString(raw)
	if !ok || badID(peer) {
		o.refuse("bind", "must be the id of a peer; a peer may send true for itself")
	}
	return peer
}

// badID reports a string that cannot be the id of a peer or a session.
func badID(s string) bool { return badStore(s) != "" }

// condition takes `if`, nil if it is absent.
func (o *object) condition() *fsm.If {
	c := o.object("if")
	if c == nil {
		return nil
	}
	cond := c.conditions()
	if len(c.members) == 0 {
		o.refuse("if", "must have at least one of rev, version, absent, exists, value")
	}
	c.done()
	return &cond
}

// conditions takes the conditions on an entry. `if` and the conditions of a transaction have the same.
func (o *object) conditions() fsm.If {
	return fsm.If{
		Rev: o.counter("rev", 0), Version: o.counter("version", 0),
		Absent: o.onlyTrue("absent"), Exists: o.onlyTrue("exists"), Value: o.raw("value"),
	}
}

// lockRequest takes the members of an acquire except the key. Only peers may leave out the TTL: their
// locks end with them.
func (o *object) lockRequest(by fsm.Caller) *fsm.LockRequest {
	l := &fsm.LockRequest{Data: o.raw("data"), OnDetach: o.flag("release_on_detach")}
	if len(l.Data) > fsm.MaxLockData {
		o.refuse("data", "must have at most %d bytes", fsm.MaxLockData)
	}
	var given bool
	l.TTL, given = o.number("ttl_ms", minLockTTL, maxLockTTL)
	if !given && by.Kind != fsm.CallerPeer {
		o.refuse("ttl_ms", "is missing; only peers may acquire without it")
	}
	if l.OnDetach && by.Kind != fsm.CallerPeer {
		o.refuse("release_on_detach", "is possible only for peers")
	}
	mode, given := o.str("mode")
	if l.Shared = mode == "shared"; given && !l.Shared && mode != "exclusive" {
		o.refuse("mode", "must be exclusive or shared")
	}
	if permits, _ := o.number("permits", 1, maxPermits); permits > 1 {
		l.Permits = int(permits)
	}
	if l.Shared && l.Permits > 1 {
		o.refuse("permits", "is possible only for exclusive locks; any number of owners can share a lock")
	}
	l.Delay, _ = o.number("delay_ms", 0, maxLockDelay)
	return l
}

// transaction takes the members of a transaction.
func (o *object) transaction(by fsm.Caller) *fsm.Txn {
	t := &fsm.Txn{}
	for _, c := range o.objects("if", maxOperations) {
		t.If = append(t.If, c.txnCondition())
		c.done()
	}
	t.Then = o.operations("then", by)
	t.Else = o.operations("else", by)
	if !o.has("then") {
		o.refuse("then", "is missing")
	}
	return t
}

func (o *object) operations(branch string, by fsm.Caller) (ops []fsm.Operation) {
	for _, item := range o.objects(branch, maxOperations) {
		do, ok := item.str("do")
		if !ok {
			item.refuse("do", "is missing")
		}
		ops = append(ops, item.operation(do, by))
		item.done()
	}
	named := 0 // by merge and replace, which could otherwise write the same keys again and again
	for i := range ops {
		named += len(ops[i].Set) + len(ops[i].Delete) + len(ops[i].Fences)
	}
	if named > fsm.MaxKeys {
		o.refuse(branch, "names %d keys in all its operations together; at most %d are allowed", named, fsm.MaxKeys)
	}
	return ops
}

// txnCondition takes one condition of a transaction: on the session or on a key.
func (o *object) txnCondition() fsm.Condition {
	if session, ok := o.str("session"); ok {
		if badID(session) {
			o.refuse("session", "is not the id of a session")
		}
		return fsm.Condition{Session: session}
	}
	c := fsm.Condition{Store: o.store(), Key: o.key(), If: o.conditions(), Fence: o.fence()}
	if c.Fence == 0 && c.If.Rev == nil && c.If.Version == nil && !c.If.Absent && !c.If.Exists && c.If.Value == nil {
		o.refuse("key", "needs at least one of rev, version, absent, exists, value, fence")
	}
	return c
}

// singleOp is the transaction of a verb that is sent by itself.
func singleOp(op fsm.Operation) *fsm.Txn {
	one := &struct { // in one allocation
		fsm.Txn
		ops [1]fsm.Operation
	}{ops: [1]fsm.Operation{op}}
	one.Then, one.Single = one.ops[:], true
	return &one.Txn
}

// checkSize refuses a command that exceeds fsm.MaxCommandBytes when it is encoded.
func checkSize(c *fsm.Command) *wire.Error {
	if size := c.Size(); size > fsm.MaxCommandBytes {
		return overLimit("command_bytes", fsm.MaxCommandBytes, int64(size))
	}
	return nil
}

func overLimit(limit string, max, actual int64) *wire.Error {
	return wire.Errorf(wire.LimitExceeded, "%s: %d is over the limit of %d", limit, actual, max).
		With("limit", limit).With("max", max).With("actual", actual)
}
