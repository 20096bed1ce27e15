package protocol

import (
	"fmt"

	"conclave/client/wire"
	"conclave/fsm"
)

// This file makes the state machine's operations from the members of requests. HTTP, sockets and transactions share it,
// so a verb means the same everywhere. The verbs that compute values come from the table in fsm/verbs.go.

// MaxOperations is the most operations of each branch of a transaction, and the most conditions (docs/writes.md,
// "Transactions").
const MaxOperations = fsm.MaxOperations

// The bounds of durations in requests, in milliseconds. The protocol sets those of a lock's TTL; the others keep sums
// of times far from overflow.
const (
	minLockTTL  = 1_000
	maxLockTTL  = 24 * 3_600_000
	MaxEntryTTL = 365 * 24 * 3_600_000
	MaxWait     = 24 * 3_600_000

	maxPermits   = 100_000 // the session's limit lock_waiters is lower
	maxLockDelay = 3_600_000
)

// Operation takes the members of a verb, from a socket's request or from an operation of a transaction. by
// is the caller. The caller of this method calls done.
func (o *Object) Operation(do string, by fsm.Caller) fsm.Operation {
	if do == "delete_message" { // the verbs for messages have no store
		return o.deleteMessage()
	}
	if do == "send" {
		if o.Flag("ephemeral") {
			o.Refuse("ephemeral", "is not possible in a transaction, which is logged")
		}
		return fsm.Operation{Kind: fsm.OpSend, Message: o.Message()}
	}
	op := fsm.Operation{Store: o.Store()}
	switch do {
	case "get":
		op.Kind = fsm.OpGet
	case "put":
		op.Kind = fsm.OpPut
		op.Value = o.required("value")
	case "merge", "replace":
		o.StoreEdit(do, &op)
		return op
	case "delete":
		if op.Kind = fsm.OpDelete; o.Has("prefix") {
			o.deletePrefix(&op)
			return op
		}
	case "acquire":
		op.Kind = fsm.OpAcquire
		op.Lock = o.LockRequest(by)
	case "release":
		op.Kind = fsm.OpRelease
		if !o.Has("fence") {
			o.Refuse("fence", "is missing")
		}
	default:
		verb, ok := computing[do]
		if !ok {
			o.Refuse("do", "unknown verb %q", do)
			return op
		}
		o.computation(&verb, verb.Operand, &op)
	}
	// Take only the members that the verb has. done refuses the others, so a fence on a get is an error.
	op.Key = o.Key()
	if op.Kind.Stores() {
		op.TTL, _ = o.Number("ttl_ms", 1, MaxEntryTTL)
		op.Bind = o.bind(by)
	}
	if op.Kind.Stores() || op.Kind == fsm.OpDelete {
		op.If = o.condition()
	}
	if op.Kind != fsm.OpGet && op.Kind != fsm.OpAcquire {
		op.Fence = o.Fence()
	}
	return op
}

// required takes a required member of any type.
func (o *Object) required(name string) []byte {
	raw := o.Raw(name)
	if raw == nil {
		o.Refuse(name, "is missing")
	}
	return raw
}

// Fence takes a fence, 0 if it is absent.
func (o *Object) Fence() uint64 {
	if n := o.Counter("fence", 1); n != nil {
		return *n
	}
	return 0
}

// bind takes the peer that an entry is bound to: a peer's id, or true for the caller.
func (o *Object) bind(by fsm.Caller) string {
	raw := o.Raw("bind")
	switch {
	case raw == nil:
		return ""
	case string(raw) == "true" && by.Kind == fsm.CallerPeer:
		return by.Peer
	}
	peer, ok := DecodeString(raw)
	if !ok || BadID(peer) {
		o.Refuse("bind", "must be the id of a peer; a peer may send true for itself")
	}
	return peer
}

// BadID reports a string that cannot be the id of a peer or a session.
func BadID(s string) bool { return BadStore(s) != "" }

// condition takes `if`, nil if it is absent.
func (o *Object) condition() *fsm.If {
	c := o.Object("if")
	if c == nil {
		return nil
	}
	cond := c.conditions()
	if len(c.Members) == 0 {
		o.Refuse("if", "must have at least one of rev, version, absent, exists, value")
	}
	c.Done()
	return &cond
}

// conditions takes the conditions on an entry. `if` and the conditions of a transaction have the same.
func (o *Object) conditions() fsm.If {
	return fsm.If{
		Rev: o.Counter("rev", 0), Version: o.Counter("version", 0),
		Absent: o.onlyTrue("absent"), Exists: o.onlyTrue("exists"), Value: o.Raw("value"),
	}
}

// LockRequest takes the members of an acquire except the key. Only peers may leave out the TTL: their
// locks end with them.
func (o *Object) LockRequest(by fsm.Caller) *fsm.LockRequest {
	l := &fsm.LockRequest{Data: o.Raw("data"), OnDetach: o.Flag("release_on_detach")}
	if len(l.Data) > fsm.MaxLockData {
		o.Refuse("data", "must have at most %d bytes", fsm.MaxLockData)
	}
	var given bool
	l.TTL, given = o.Number("ttl_ms", minLockTTL, maxLockTTL)
	if !given && by.Kind != fsm.CallerPeer {
		o.Refuse("ttl_ms", "is missing; only peers may acquire without it")
	}
	if l.OnDetach && by.Kind != fsm.CallerPeer {
		o.Refuse("release_on_detach", "is possible only for peers")
	}
	mode, given := o.Str("mode")
	if l.Shared = mode == "shared"; given && !l.Shared && mode != "exclusive" {
		o.Refuse("mode", "must be exclusive or shared")
	}
	if permits, _ := o.Number("permits", 1, maxPermits); permits > 1 {
		l.Permits = int(permits)
	}
	if l.Shared && l.Permits > 1 {
		o.Refuse("permits", "is possible only for exclusive locks; any number of owners can share a lock")
	}
	l.Delay, _ = o.Number("delay_ms", 0, maxLockDelay)
	return l
}

// Transaction takes the members of a transaction over a socket.
func (o *Object) Transaction(by fsm.Caller) *fsm.Txn { return o.TransactionIn("", by, nil) }

// TransactionIn takes the members of a transaction over HTTP, which may name other rooms than that of its URL.
func (o *Object) TransactionIn(room string, by fsm.Caller, rooms []fsm.TxnRoom) *fsm.Txn {
	t := &fsm.Txn{SumsOnly: o.Flag("sums_only"), Rooms: rooms}
	for _, c := range o.objects("if", MaxOperations) {
		cond := c.txnCondition()
		cond.Room = c.otherRoom(room)
		t.If = append(t.If, cond)
		c.Done()
	}
	t.Then = o.operations("then", room, by)
	t.Else = o.operations("else", room, by)
	if !o.Has("then") {
		o.Refuse("then", "is missing")
	}
	o.checkOtherRooms(t)
	return t
}

func (o *Object) operations(branch, room string, by fsm.Caller) (ops []fsm.Operation) {
	named := 0 // by merge and replace, which could otherwise write the same keys again and again
	for _, item := range o.objects(branch, MaxOperations) {
		do, ok := item.Str("do")
		if !ok {
			item.Refuse("do", "is missing")
		}
		op := item.Operation(do, by)
		op.Room = item.otherRoom(room)
		item.Done()
		named += len(op.Set) + len(op.Delete) + len(op.Fences)
		if named > fsm.MaxStoreKeys {
			o.Refuse(branch, "names too many keys in all its operations together; at most %d are allowed", fsm.MaxStoreKeys)
		}
		if o.Fault.Err != nil {
			return nil
		}
		ops = append(ops, op)
	}
	return ops
}

// txnCondition takes one condition of a transaction: on the session, on a prefix or on a key.
func (o *Object) txnCondition() fsm.Condition {
	if session, ok := o.Str("session"); ok {
		if BadID(session) {
			o.Refuse("session", "is not the id of a session")
		}
		return fsm.Condition{Session: session}
	}
	if o.Has("prefix") {
		return o.prefixCondition()
	}
	c := fsm.Condition{Store: o.Store(), Key: o.Key(), If: o.conditions(), Fence: o.Fence()}
	if o.Has("tests") {
		c.Tests = o.items("tests")
		return c
	}
	if c.Fence == 0 && c.If.Rev == nil && c.If.Version == nil && !c.If.Absent && !c.If.Exists && c.If.Value == nil {
		o.Refuse("key", "needs at least one of rev, version, absent, exists, value, fence, tests")
	}
	return c
}

// prefixCondition takes a condition on all keys with a prefix.
func (o *Object) prefixCondition() fsm.Condition {
	c := fsm.Condition{Store: o.Store(), Key: o.prefix(), Prefix: new(fsm.Prefix)}
	count, rev := o.Counter("count", 0), o.Counter("max_rev", 0)
	if count == nil || rev == nil {
		o.Refuse("prefix", "needs count, the number of its keys, and max_rev, the revision at which they were read")
		return c
	}
	c.Prefix.Count, c.Prefix.MaxRev = *count, *rev
	return c
}

// SingleOp is the transaction of a verb that is sent by itself.
func SingleOp(op fsm.Operation) *fsm.Txn {
	one := &struct { // in one allocation
		fsm.Txn
		ops [1]fsm.Operation
	}{ops: [1]fsm.Operation{op}}
	one.Then, one.Single = one.ops[:], true
	return &one.Txn
}

// CheckSize refuses a command that exceeds fsm.MaxCommandBytes when it is encoded.
func CheckSize(c *fsm.Command) *wire.Error {
	if size := c.Size(); size > fsm.MaxCommandBytes {
		return OverLimit("command_bytes", fsm.MaxCommandBytes, int64(size))
	}
	return nil
}

func OverLimit(limit string, max, actual int64) *wire.Error {
	return wire.Errorf(wire.LimitExceeded, "%s: %d is over the limit of %d", limit, actual, max).
		With("limit", limit).With("max", max).With("actual", actual)
}

// MaxWrites is the most writes of one request. The log remembers twice as many answers for each client.
const MaxWrites = 128

// Write is one of several independent writes of a request. It has either Txn or Fault, unless it is left to a later
// request, because those before it take enough memory.
type Write struct {
	Txn            *fsm.Txn
	Fault          *wire.Error // what is wrong with its form
	StopOnConflict bool
}

// Writes takes the list of the request `writes`. A malformed item does not make the request malformed.
func (o *Object) Writes(by fsm.Caller) []Write {
	items := o.Array("writes", MaxWrites)
	if len(items) == 0 {
		o.Refuse("writes", "must have at least one item")
	}
	sumsOnly := o.Flag("sums_only")
	writes := make([]Write, len(items))
	decoded := 0
	for i, raw := range items {
		if raw[0] != '{' {
			o.Refuse(fmt.Sprintf("writes[%d]", i), "must be an object")
			return nil
		}
		if decoded >= decodedWrites {
			continue
		}
		decoded += objectBytes(raw)
		w, item := &writes[i], newObject(raw, "", new(Fault)) // its error reads as if it had been sent alone
		always, unlessBound := item.Flag("stop_on_conflict"), item.Flag("stop_unless_bound")
		w.StopOnConflict = always || unlessBound
		switch do, _ := item.Str("do"); do {
		case "":
			item.Refuse("do", "is missing")
		case "get", "acquire", "release":
			item.Refuse("do", "%s needs a request of its own", do)
		case "txn":
			w.Txn = item.Transaction(by)
		default:
			w.Txn = SingleOp(item.Operation(do, by))
		}
		if w.Fault = item.Done(); w.Fault != nil {
			w.Txn = nil
			continue
		}
		w.Txn.PassesBounds = unlessBound && !always
		w.Txn.SumsOnly = w.Txn.SumsOnly || sumsOnly
	}
	return writes
}

// IsLeft reports whether the write is left to a later request.
func (w *Write) IsLeft() bool { return w.Txn == nil && w.Fault == nil }

// AppendResult appends what the write would have got as "ok" if it had been sent alone.
func (w *Write) AppendResult(b []byte, r *fsm.Result) []byte {
	if w.Txn.Single {
		return AppendVerb(b, w.Txn.Then[0].Kind, r)
	}
	return AppendTxnResult(b, w.Txn, r)
}
