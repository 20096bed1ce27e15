package protocol

import (
	"strconv"
	"time"

	"conclave/fsm"
	"conclave/internal/jsontext"
	"conclave/lock"
)

// The functions of this file write the shapes of docs/websocket.md, "WebSocket". They do not use encoding/json, because
// entries of snapshots and lists are encoded for each reader. client/wire decodes these shapes; testdata/wire has the
// samples that both sides are tested against.

// timeFormat is RFC 3339 with milliseconds.
const timeFormat = "2006-01-02T15:04:05.000Z"

// AppendTime appends a wall time in Unix ms as a JSON string.
func AppendTime(b []byte, ms int64) []byte {
	t := time.UnixMilli(ms).UTC()
	b = t.AppendFormat(append(b, '"'), time.RFC3339) // several times faster than timeFormat
	n := t.Nanosecond() / int(time.Millisecond)
	return append(b[:len(b)-len("Z")], '.', byte('0'+n/100), byte('0'+n/10%10), byte('0'+n%10), 'Z', '"')
}

// FormatTime formats a wall time in Unix ms like AppendTime, without quotation marks.
func FormatTime(ms int64) string { return time.UnixMilli(ms).UTC().Format(timeFormat) }

// AppendString appends s as a JSON string. Bytes that are not UTF-8 become U+FFFD.
func AppendString(b []byte, s string) []byte { return jsontext.AppendString(b, s) }

// The next functions append a comma and one member. AppendText leaves out an empty string.

func AppendText(b []byte, name, s string) []byte {
	if s == "" {
		return b
	}
	return AppendString(AppendName(b, name), s)
}

func AppendNumber(b []byte, name string, n uint64) []byte {
	return strconv.AppendUint(AppendName(b, name), n, 10)
}

func AppendRaw(b []byte, name string, raw []byte) []byte {
	return append(AppendName(b, name), raw...)
}

func AppendName(b []byte, name string) []byte {
	b = append(b, ',', '"')
	b = append(b, name...)
	return append(b, '"', ':')
}

// AppendBy appends an author, without the members that it does not have.
func AppendBy(b []byte, by fsm.By) []byte {
	b = append(b, `{"kind":"`...)
	b = append(b, callerKind(by.Kind)...)
	b = append(b, '"')
	b = AppendText(b, "peer", by.Peer)
	b = AppendText(b, "ref", by.Ref)
	b = AppendText(b, "user", by.User)
	b = AppendText(b, "role", by.Role)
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

// AppendEntry appends an entry.
func AppendEntry(b []byte, e *fsm.Entry) []byte {
	b = AppendString(append(b, `{"key":`...), e.Key)
	b = appendEntryMembers(b, e)
	return append(b, '}')
}

// appendEntryMembers appends all members of an entry except its key.
func appendEntryMembers(b []byte, e *fsm.Entry) []byte {
	return appendEntryMetadata(AppendRaw(b, "value", e.Value), e)
}

// appendEntryMetadata appends the fields of an entry that follow its value.
func appendEntryMetadata(b []byte, e *fsm.Entry) []byte {
	b = AppendNumber(b, "version", e.Version)
	b = AppendNumber(b, "rev", e.Rev)
	b = AppendNumber(b, "created_rev", e.CreatedRev)
	b = AppendBy(AppendName(b, "by"), e.By)
	b = AppendTime(AppendName(b, "at"), e.At)
	if e.ExpiresAt != 0 {
		b = AppendTime(AppendName(b, "expires_at"), e.ExpiresAt)
	}
	return AppendText(b, "bound_to", e.Bound)
}

// AppendPeer appends a peer without its resume key, which is secret.
func AppendPeer(b []byte, p *fsm.Peer) []byte {
	b = AppendString(append(b, `{"peer":`...), p.ID)
	b = AppendText(b, "user", p.User)
	b = AppendText(b, "ref", p.Ref)
	b = AppendString(AppendName(b, "role"), p.Role)
	b = AppendText(b, "name", p.Name)
	if p.Data != nil {
		b = AppendRaw(b, "data", p.Data)
	}
	b = AppendText(b, "state", peerState(p))
	b = AppendTime(AppendName(b, "joined_at"), p.JoinedAt)
	b = AppendNumber(b, "joined_rev", p.JoinedRev)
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

// TimeLeft returns the time left of a holder's lease in ms. ok is false if the lease has no end, or if the
// time is not known. For an empty holder it returns the time left of the lock's delay. This time is never
// stored, so it is added while encoding.
type timeLeft func(*lock.Holder) (ms int64, ok bool)

// AppendLock appends a lock of a session. left may be nil.
func AppendLock(b []byte, sess *fsm.Session, store, key string, l *lock.Lock, left timeLeft) []byte {
	return appendLockWith(b, sess, store, key, l, left, false)
}

// appendLockWith is AppendLock. With who it also says who the owners are.
func appendLockWith(b []byte, sess *fsm.Session, store, key string, l *lock.Lock, left timeLeft, who bool) []byte {
	return appendLockOf(b, sess, store, key, l, left, who, "")
}

// appendLockOf is appendLockWith. Unless peer is "", it leaves out all other holders and waiters.
func appendLockOf(
	b []byte, sess *fsm.Session, store, key string, l *lock.Lock, left timeLeft, who bool, peer string,
) []byte {
	b = AppendString(append(b, `{"store":`...), store)
	b = AppendString(AppendName(b, "key"), key)
	mode := "exclusive"
	if l.Shared {
		mode = "shared"
	}
	b = AppendText(b, "mode", mode)
	b = AppendNumber(b, "permits", uint64(max(l.Permits, 1)))
	b = append(b, `,"holders":[`...)
	sep := ""
	for h := range l.Holders() {
		if peer != "" && h.Owner.Peer != peer {
			continue
		}
		b, sep = append(b, sep...), ","
		b = AppendString(append(b, `{"owner":`...), sess.ShowOwner(h.Owner))
		b = AppendNumber(b, "fence", h.Fence)
		b = AppendTime(AppendName(b, "since"), h.Since)
		if who {
			b = appendWho(b, sess, h.Owner, h.Address)
			if h.TTL > 0 {
				b = AppendNumber(b, "ttl_ms", uint64(h.TTL))
			}
		}
		if left != nil {
			if ms, ok := left(h); ok {
				b = AppendNumber(b, "expires_in_ms", uint64(max(ms, 0)))
			}
		}
		if h.Delay > 0 {
			b = AppendNumber(b, "delay_ms", uint64(h.Delay))
		}
		b = appendPassive(b, h.Passive)
		if h.Data != nil {
			b = AppendRaw(b, "data", h.Data)
		}
		b = append(b, '}')
	}
	b = append(b, `],"queue":[`...)
	sep = ""
	for w := range l.Queue() {
		if peer != "" && w.Owner.Peer != peer {
			continue
		}
		b, sep = append(b, sep...), ","
		b = AppendString(append(b, `{"owner":`...), sess.ShowOwner(w.Owner))
		b = AppendTime(AppendName(b, "since"), w.Since)
		b = appendPassive(b, w.Passive)
		if who {
			b = appendWho(b, sess, w.Owner, w.Address)
		}
		b = append(b, '}')
	}
	b = append(b, ']')
	if l.NotBefore != 0 && left != nil {
		if ms, ok := left(&lock.Holder{}); ok && ms > 0 {
			b = AppendNumber(b, "delay_ends_in_ms", uint64(ms))
		}
	}
	return append(b, '}')
}

func appendPassive(b []byte, isPassive bool) []byte {
	if !isPassive {
		return b
	}
	return append(b, `,"passive":true`...)
}

// AppendEvent appends an event. Every watcher that may see it gets these bytes.
func AppendEvent(b []byte, e *fsm.Event) []byte {
	b = append(b, `{"type":"`...)
	b = append(b, e.Type...)
	b = append(b, '"')
	b = AppendText(b, "store", e.Store)
	b = AppendText(b, "key", e.Key)
	switch e.Type {
	case fsm.EventPut:
		b = appendEntryMembers(b, e.Entry)
		return append(b, '}')
	case fsm.EventDelete:
		b = AppendBy(AppendName(b, "by"), e.By)
		b = AppendTime(AppendName(b, "at"), e.At)
		b = AppendText(b, "reason", e.Reason)
	case fsm.EventLock:
		b = AppendText(b, "state", e.State)
		if e.State != "queue" {
			b = AppendText(b, "owner", e.Holder)
			b = AppendNumber(b, "fence", e.Fence)
		}
		b = AppendNumber(b, "waiting", uint64(e.Waiting))
		if e.Data != nil {
			b = AppendRaw(b, "data", e.Data)
		}
		if e.State == "queue" {
			b = AppendRaw(b, "next", Marshal(append([]string{}, e.Next...)))
		}
	case fsm.EventPeer:
		b = AppendText(b, "state", e.State)
		b = AppendPeer(AppendName(b, "peer"), e.Peer)
		b = AppendText(b, "reason", e.Reason)
	case fsm.EventMessage:
		b = AppendText(b, "topic", e.Topic)
		b = AppendRaw(b, "data", e.Data)
		b = AppendBy(AppendName(b, "from"), e.By)
		b = AppendTime(AppendName(b, "at"), e.At)
		if e.ID != 0 {
			b = AppendText(AppendText(b, "id", e.ID.String()), "name", e.Name)
		}
		if e.ID != 0 && e.To != nil && e.To.Echo { // the sender may get a kept message without having asked for that
			b = append(b, `,"echo":true`...)
		}
	case fsm.EventMessageDeleted:
		b = AppendText(b, "topic", e.Topic)
		b = AppendText(b, "id", e.ID.String())
		b = AppendText(b, "reason", e.Reason)
	case fsm.EventSession:
		b = AppendText(b, "state", e.State)
		b = AppendText(b, "session", e.Session)
		b = AppendText(b, "reason", e.Reason)
	}
	b = AppendNumber(b, "rev", e.Rev)
	return append(b, '}')
}

// EncodeFrame encodes a frame for the watchers that see all of its events. Most do, so this happens once
// per node. The others get a frame of their own around the same encoded events: see EncodedEvent.
func EncodeFrame(f *fsm.Frame) []byte {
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
		b = AppendEvent(b, e)
		ends = append(ends, len(b))
	}
	b = append(b, ']')
	b = AppendNumber(b, "rev", f.Rev)
	b = append(b, '}')
	start := len(`{"events":[`)
	for i, e := range f.Events {
		e.Encoded(func(*fsm.Event) []byte { return b[start:ends[i]:ends[i]] })
		start = ends[i] + 1
	}
	return b
}

// EncodedEvent is the encoding of an event of a frame. It is a part of the frame's, so that memory has it only once.
func EncodedEvent(f *fsm.Frame, e *fsm.Event) []byte {
	f.Encoded(EncodeFrame) // encodes its events, too
	return e.Encoded(nil)
}

// appendOpResult appends the result of one operation as its verb answers it, but without the revision,
// which belongs to the transaction. A repeated request gets no value if the entry has changed since.
func appendOpResult(b []byte, kind fsm.OpKind, r *fsm.OpResult) []byte {
	switch kind {
	case fsm.OpGet:
		switch {
		case r.Entry != nil:
			return append(AppendEntry(append(b, `{"entry":`...), r.Entry), '}')
		case r.Version == 0:
			return append(b, `{"entry":null}`...)
		}
		b = strconv.AppendUint(append(b, `{"version":`...), r.Version, 10)
		if r.Rev != 0 {
			b = AppendNumber(b, "rev", r.Rev)
		}
	case fsm.OpPut:
		b = strconv.AppendUint(append(b, `{"version":`...), r.Version, 10)
	case fsm.OpDelete, fsm.OpDeletePrefix, fsm.OpDeleteMessage:
		b = strconv.AppendBool(append(b, `{"existed":`...), r.Existed)
	case fsm.OpAcquire:
		b = strconv.AppendUint(append(b, `{"fence":`...), r.Fence, 10)
	default:
		if b = append(b, '{'); !kind.Computes() {
			break
		}
		if r.Value != nil {
			b = append(append(append(b, `"value":`...), r.Value...), ',')
		}
		b = strconv.AppendUint(append(b, `"version":`...), r.Version, 10)
	}
	return append(b, '}')
}

// AppendVerb appends the answer to a single write: the result of its operation, and the revision.
func AppendVerb(b []byte, kind fsm.OpKind, r *fsm.Result) []byte {
	op, rev := &r.Ops[0], r.Rev
	// A computed value may equal the present one. Then the entry keeps its revision, which the caller needs for
	// compare-and-set.
	if kind.Computes() {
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

// AppendTxnResult appends the answer to a transaction (docs/writes.md, "Transactions").
func AppendTxnResult(b []byte, t *fsm.Txn, r *fsm.Result) []byte {
	// The form of a result depends on its operation.
	ops := t.Else
	if r.Applied {
		ops = t.Then
	}
	b = strconv.AppendBool(append(b, `{"applied":`...), r.Applied)
	b = AppendNumber(b, "rev", r.Rev)
	b = append(b, `,"results":[`...)
	multiRoom := t.WritesOtherRooms()
	for i := range r.Ops {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendOpResult(b, ops[i].Kind, &r.Ops[i])
		if multiRoom {
			b = appendEntryRev(b, ops[i].Kind, &r.Ops[i])
		}
	}
	return append(b, ']', '}')
}

// WallNow is the wall clock, for display only.
func WallNow() int64 { return time.Now().UnixMilli() }

// AppendPeerWith is AppendPeer. With who it also says which node has the peer's socket.
func AppendPeerWith(b []byte, p *fsm.Peer, who bool) []byte {
	if b = AppendPeer(b, p); who && p.Attached {
		b = append(AppendText(b[:len(b)-1], "node", p.Node), '}')
	}
	return b
}
