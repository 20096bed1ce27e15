package api

import (
	"strconv"
	"time"

	"conclave/fsm"
	"conclave/fsm/jsontext"
	"conclave/lock"
)

// The functions of this file write the shapes of docs/api.md, "WebSocket". They do not use encoding/json, because
// entries of snapshots and lists are encoded for each reader. client/wire decodes these shapes; testdata/wire has the
// samples that both sides are tested against.

// timeFormat is RFC 3339 with milliseconds.
const timeFormat = "2006-01-02T15:04:05.000Z"

// appendTime appends a wall time in Unix ms as a JSON string.
func appendTime(b []byte, ms int64) []byte {
	b = append(b, '"')
	b = time.UnixMilli(ms).UTC().AppendFormat(b, timeFormat)
	return append(b, '"')
}

// formatTime formats a wall time in Unix ms like appendTime, without quotation marks.
func formatTime(ms int64) string { return time.UnixMilli(ms).UTC().Format(timeFormat) }

// appendString appends s as a JSON string. Bytes that are not UTF-8 become U+FFFD.
func appendString(b []byte, s string) []byte { return jsontext.AppendString(b, s) }

// The next functions append a comma and one member. appendText leaves out an empty string.

func appendText(b []byte, name, s string) []byte {
	if s == "" {
		return b
	}
	return appendString(appendName(b, name), s)
}

func appendNumber(b []byte, name string, n uint64) []byte {
	return strconv.AppendUint(appendName(b, name), n, 10)
}

func appendRaw(b []byte, name string, raw []byte) []byte {
	return append(appendName(b, name), raw...)
}

func appendName(b []byte, name string) []byte {
	b = append(b, ',', '"')
	b = append(b, name...)
	return append(b, '"', ':')
}

// appendBy appends an author, without the members that it does not have.
func appendBy(b []byte, by fsm.By) []byte {
	b = append(b, `{"kind":"`...)
	b = append(b, callerKind(by.Kind)...)
	b = append(b, '"')
	b = appendText(b, "peer", by.Peer)
	b = appendText(b, "ref", by.Ref)
	b = appendText(b, "user", by.User)
	b = appendText(b, "role", by.Role)
	return append(b, '}')
}

// callerKind is the name of a kind of caller in the protocol.
func callerKind(k fsm.CallerKind) string {
	switch k {
	case fsm.CallerPeer:
		return "peer"
	case fsm.CallerSystem:
		return "system"
	}
	return "server"
}

// appendEntry appends an entry.
func appendEntry(b []byte, e *fsm.Entry) []byte {
	b = appendString(append(b, `{"key":`...), e.Key)
	b = appendEntryMembers(b, e)
	return append(b, '}')
}

// appendEntryMembers appends all members of an entry except its key.
func appendEntryMembers(b []byte, e *fsm.Entry) []byte {
	b = appendRaw(b, "value", e.Value)
	b = appendNumber(b, "version", e.Version)
	b = appendNumber(b, "rev", e.Rev)
	b = appendNumber(b, "created_rev", e.CreatedRev)
	b = appendBy(appendName(b, "by"), e.By)
	b = appendTime(appendName(b, "at"), e.At)
	if e.ExpiresAt != 0 {
		b = appendTime(appendName(b, "expires_at"), e.ExpiresAt)
	}
	return appendText(b, "bound_to", e.Bound)
}

// appendPeer appends a peer without its resume key, which is secret.
func appendPeer(b []byte, p *fsm.Peer) []byte {
	b = appendString(append(b, `{"peer":`...), p.ID)
	b = appendText(b, "user", p.User)
	b = appendText(b, "ref", p.Ref)
	b = appendString(appendName(b, "role"), p.Role)
	b = appendText(b, "name", p.Name)
	if p.Data != nil {
		b = appendRaw(b, "data", p.Data)
	}
	b = appendText(b, "state", peerState(p))
	b = appendTime(appendName(b, "joined_at"), p.JoinedAt)
	b = appendNumber(b, "joined_rev", p.JoinedRev)
	return append(b, '}')
}

// peerState is the state of a peer as others see it. A peer without a socket counts as attached until its
// TTL has passed.
func peerState(p *fsm.Peer) string {
	if p.Attached || p.TTL > 0 {
		return "attached"
	}
	return "detached"
}

// timeLeft returns the time left of a holder's lease in ms. ok is false if the lease has no end, or if the
// time is not known. For an empty holder it returns the time left of the lock's delay. This time is never
// stored, so it is added while encoding.
type timeLeft func(*lock.Holder) (ms int64, ok bool)

// appendLock appends a lock of a session. left may be nil.
func appendLock(b []byte, sess *fsm.Session, store, key string, l *lock.Lock, left timeLeft) []byte {
	return appendLockWith(b, sess, store, key, l, left, false)
}

// appendLockWith is appendLock. With who it also says who the owners are.
func appendLockWith(b []byte, sess *fsm.Session, store, key string, l *lock.Lock, left timeLeft, who bool) []byte {
	b = appendString(append(b, `{"store":`...), store)
	b = appendString(appendName(b, "key"), key)
	mode := "exclusive"
	if l.Shared {
		mode = "shared"
	}
	b = appendText(b, "mode", mode)
	b = appendNumber(b, "permits", uint64(max(l.Permits, 1)))
	b = append(b, `,"holders":[`...)
	sep := ""
	for h := range l.Holders() {
		b, sep = append(b, sep...), ","
		b = appendString(append(b, `{"owner":`...), sess.ShowOwner(h.Owner))
		b = appendNumber(b, "fence", h.Fence)
		b = appendTime(appendName(b, "since"), h.Since)
		if who {
			b = appendWho(b, sess, h.Owner, h.Address)
			if h.TTL > 0 {
				b = appendNumber(b, "ttl_ms", uint64(h.TTL))
			}
		}
		if left != nil {
			if ms, ok := left(h); ok {
				b = appendNumber(b, "expires_in_ms", uint64(max(ms, 0)))
			}
		}
		if h.Delay > 0 {
			b = appendNumber(b, "delay_ms", uint64(h.Delay))
		}
		if h.Data != nil {
			b = appendRaw(b, "data", h.Data)
		}
		b = append(b, '}')
	}
	b = append(b, `],"queue":[`...)
	sep = ""
	for w := range l.Queue() {
		b, sep = append(b, sep...), ","
		b = appendString(append(b, `{"owner":`...), sess.ShowOwner(w.Owner))
		b = appendTime(appendName(b, "since"), w.Since)
		if who {
			b = appendWho(b, sess, w.Owner, w.Address)
		}
		b = append(b, '}')
	}
	b = append(b, ']')
	if l.NotBefore != 0 && left != nil {
		if ms, ok := left(&lock.Holder{}); ok && ms > 0 {
			b = appendNumber(b, "delay_ends_in_ms", uint64(ms))
		}
	}
	return append(b, '}')
}

// appendEvent appends an event. Every watcher that may see it gets these bytes.
func appendEvent(b []byte, e *fsm.Event) []byte {
	b = append(b, `{"type":"`...)
	b = append(b, e.Type...)
	b = append(b, '"')
	b = appendText(b, "store", e.Store)
	b = appendText(b, "key", e.Key)
	switch e.Type {
	case fsm.EventPut:
		b = appendEntryMembers(b, e.Entry)
		return append(b, '}')
	case fsm.EventDelete:
		b = appendBy(appendName(b, "by"), e.By)
		b = appendTime(appendName(b, "at"), e.At)
		b = appendText(b, "reason", e.Reason)
	case fsm.EventLock:
		b = appendText(b, "state", e.State)
		if e.State != "queue" {
			b = appendText(b, "owner", e.Holder)
			b = appendNumber(b, "fence", e.Fence)
		}
		b = appendNumber(b, "waiting", uint64(e.Waiting))
		if e.State == "queue" {
			b = appendRaw(b, "next", marshal(append([]string{}, e.Next...)))
		}
	case fsm.EventPeer:
		b = appendText(b, "state", e.State)
		b = appendPeer(appendName(b, "peer"), e.Peer)
		b = appendText(b, "reason", e.Reason)
	case fsm.EventMessage:
		b = appendText(b, "topic", e.Topic)
		b = appendRaw(b, "data", e.Data)
		b = appendBy(appendName(b, "from"), e.By)
		b = appendTime(appendName(b, "at"), e.At)
	case fsm.EventSession:
		b = appendText(b, "state", e.State)
		b = appendText(b, "session", e.Session)
		b = appendText(b, "reason", e.Reason)
	}
	b = appendNumber(b, "rev", e.Rev)
	return append(b, '}')
}

// encodeFrame encodes a frame for the watchers that see all of its events. Most do, so this happens once
// per node. The others get a frame of their own around the same encoded events: see encodedEvent.
func encodeFrame(f *fsm.Frame) []byte {
	size := 32
	for _, e := range f.Events {
		size += 320 + len(e.Key) // about the size of an event without its value
		if e.Entry != nil {
			size += len(e.Entry.Value)
		}
	}
	b := append(make([]byte, 0, size), `{"events":[`...)
	var few [8]int
	ends := few[:0]
	for i, e := range f.Events {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendEvent(b, e)
		ends = append(ends, len(b))
	}
	b = append(b, ']')
	b = appendNumber(b, "rev", f.Rev)
	b = append(b, '}')
	start := len(`{"events":[`)
	for i, e := range f.Events {
		e.Encoded(func(*fsm.Event) []byte { return b[start:ends[i]:ends[i]] })
		start = ends[i] + 1
	}
	return b
}

// encodedEvent is the encoding of an event of a frame. It is a part of the frame's, so that memory has it only once.
func encodedEvent(f *fsm.Frame, e *fsm.Event) []byte {
	f.Encoded(encodeFrame) // encodes its events, too
	return e.Encoded(nil)
}

// appendOpResult appends the result of one operation as its verb answers it, but without the revision,
// which belongs to the transaction. A repeated request gets no value if the entry has changed since.
func appendOpResult(b []byte, kind fsm.OpKind, r *fsm.OpResult) []byte {
	switch kind {
	case fsm.OpGet:
		switch {
		case r.Entry != nil:
			return append(appendEntry(append(b, `{"entry":`...), r.Entry), '}')
		case r.Version == 0:
			return append(b, `{"entry":null}`...)
		}
		b = strconv.AppendUint(append(b, `{"version":`...), r.Version, 10)
		if r.Rev != 0 {
			b = appendNumber(b, "rev", r.Rev)
		}
	case fsm.OpPut:
		b = strconv.AppendUint(append(b, `{"version":`...), r.Version, 10)
	case fsm.OpUpdate, fsm.OpAppend, fsm.OpRemove, fsm.OpAdd, fsm.OpPatch:
		if b = append(b, '{'); r.Value != nil {
			b = append(append(append(b, `"value":`...), r.Value...), ',')
		}
		b = strconv.AppendUint(append(b, `"version":`...), r.Version, 10)
	case fsm.OpDelete, fsm.OpDeletePrefix:
		b = strconv.AppendBool(append(b, `{"existed":`...), r.Existed)
	case fsm.OpAcquire:
		b = strconv.AppendUint(append(b, `{"fence":`...), r.Fence, 10)
	default:
		b = append(b, '{')
	}
	return append(b, '}')
}

// appendVerb appends the answer to a single write: the result of its operation, and the revision.
func appendVerb(b []byte, kind fsm.OpKind, r *fsm.Result) []byte {
	op, rev := &r.Ops[0], r.Rev
	// A computed value may equal the present one. Then the entry keeps its revision, which the caller needs for
	// compare-and-set.
	if computes(kind) {
		rev = op.Rev
	}
	b = appendOpResult(b, kind, op)
	b = b[:len(b)-1] // its closing brace
	if b[len(b)-1] != '{' {
		b = append(b, ',')
	}
	b = strconv.AppendUint(append(b, `"rev":`...), rev, 10)
	return append(b, '}')
}

// appendTxnResult appends the answer to a transaction (docs/api.md, "Transactions").
func appendTxnResult(b []byte, t *fsm.Txn, r *fsm.Result) []byte {
	// The form of a result depends on its operation.
	ops := t.Else
	if r.Applied {
		ops = t.Then
	}
	b = strconv.AppendBool(append(b, `{"applied":`...), r.Applied)
	b = appendNumber(b, "rev", r.Rev)
	b = append(b, `,"results":[`...)
	for i := range r.Ops {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendOpResult(b, ops[i].Kind, &r.Ops[i])
	}
	return append(b, ']', '}')
}

// wallNow is the wall clock, for display only.
func wallNow() int64 { return time.Now().UnixMilli() }
