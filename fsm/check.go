package fsm

import (
	"strings"
	"unicode/utf8"
)

// Limits on the form of a command, in addition to those of the protocol on names. Every replica refuses a
// command beyond them with bad_request, even if package api has let it through.
const (
	MaxOperations = 128     // of a transaction; the first entries of a session may be more
	MaxLockData   = 1 << 10 // bytes
	MaxNameBytes  = 1 << 10 // of a peer's name, ref, role and key, of subjects, clients and Idempotency-Keys
	MaxDuration   = 1 << 42 // ms; sums with cluster time stay far below overflow
	MaxTotal      = 1 << 53
	MaxStoreBytes = 64
	MaxKeyBytes   = 256    // of a room's name, too
	MaxStoreKeys  = 20_000 // that one operation names, and that a profile allows in a store; see manyKeysIn
	MaxRecipients = 10_000 // peers, refs, roles and users of a message
	maxVars       = 16     // of a token
)

// MaxInstanceBytes bounds Acquire.Instance.
const MaxInstanceBytes = 64

// MaxKeys is how many keys one operation may name before rules 4. From then on, the limit is MaxStoreKeys.
const MaxKeys = 10_000

// Check refuses a command whose form is wrong, whatever the state. The state machine calls it first and relies
// on it: payloads are there, names are not empty and have no NUL, durations do not overflow.
//
// The decoder does not call it: one bad command would make it refuse the whole batch, and the node's later
// batches could then never be applied.
func (cmd *Command) Check() *Refusal {
	f := form{}
	if cmd.Kind.ofCluster() || cmd.Kind == CommandSeal {
		f.check("room", cmd.Room == "")
	} else {
		f.name("room", cmd.Room, MaxKeyBytes)
	}
	f.text("session", cmd.Session)
	f.text("caller", cmd.Caller.Peer)
	f.text("caller", cmd.Caller.User)
	f.text("owner", cmd.Caller.Owner)
	f.text("address", cmd.Caller.Address)
	f.text("client", cmd.Client)
	f.text("Idempotency-Key", cmd.Idem)
	f.text("reason", cmd.Reason)
	f.text("target", cmd.Target)
	f.check("hash", len(cmd.Hash) <= MaxNameBytes)
	f.check("caller", cmd.Caller.Kind <= CallerSystem && (cmd.Caller.Kind == CallerPeer) == (cmd.Caller.Peer != ""))
	f.token(cmd.Caller.Token)
	f.open(cmd)
	f.floors(cmd)
	f.conditions(cmd)
	switch cmd.Kind {
	case CommandOpen:
		f.check("open", cmd.Open != nil)
		f.seeds(cmd.Txn)
	case CommandEnd:
	case CommandJoin:
		f.join(cmd.Join)
	case CommandAttach:
		if a := cmd.Attach; f.check("attach", a != nil) {
			f.name("peer", a.Peer, MaxNameBytes)
			f.text("key", a.Key)
			f.text("node", a.Node)
			f.text("client", a.Client)
		}
	case CommandDetach, CommandLeave:
		f.name("peer", cmd.Target, MaxNameBytes)
	case CommandSetPeer:
		f.name("peer", cmd.Target, MaxNameBytes)
		f.setPeer(cmd.SetPeer)
	case CommandTxn:
		f.txn(cmd.Txn)
	case CommandAcquire:
		if a := cmd.Acquire; f.check("acquire", a != nil) {
			f.place(a.Store, a.Key)
			f.lock(&a.Lock)
			f.check("passive", !a.Lock.Passive || cmd.Open == nil && a.Lock.Delay == 0 && cmd.Caller.Kind != CallerPeer)
			f.duration("wait_ms", a.Wait)
			f.text("node", a.Node)
			f.text("name", a.Name)
			f.text("instance", a.Instance)
			f.check("instance", a.Instance == "" || cmd.Caller.Kind != CallerPeer && len(a.Instance) <= MaxInstanceBytes)
		}
	case CommandCancel:
		if cancel := cmd.Cancel; f.check("cancel", cancel != nil) {
			f.text("store", cancel.Store)
			f.text("key", cancel.Key)
			f.text("name", cancel.Name)
			f.text("idempotency key", cancel.Idem)
			f.text("instance", cancel.Instance)
			f.check("name", cancel.Name != "" || cmd.Client != "")
		}
	case CommandLimits:
		l := cmd.Limits
		f.check("limits", l != nil && max(l.Rooms, l.Bytes, l.Peers) < MaxTotal)
	case CommandGreeted:
		f.check("client", cmd.Client != "")
	case CommandPolicy:
		if p := cmd.Policy; f.check("policy", p != nil) {
			f.name("rooms", p.Rooms, MaxKeyBytes+1)
			f.check("rooms", strings.IndexByte(strings.TrimSuffix(p.Rooms, "*"), '*') < 0)
		}
	case CommandRevoke:
		if r := cmd.Revoke; f.check("revoke", r != nil && (r.User != "" || r.Key != "")) {
			f.text("user", r.User)
			f.text("key", r.Key)
			f.duration("for_ms", r.For)
			f.check("for_ms", r.For > 0 || r.Lift || r.Leaked)
			f.check("leaked", !r.Leaked || r.User == "" && !r.Lift)
		}
	case CommandAuth:
		f.check("auth", cmd.Caller.Kind == CallerPeer && cmd.Caller.Token != nil)
	case CommandBar, CommandUnbar:
		f.name("user", cmd.Target, MaxNameBytes)
	case CommandSeal:
		f.seals(cmd)
	case CommandWebhook:
		f.webhook(cmd.Webhook)
	case CommandCall:
		f.call(cmd)
	default:
		f.check("kind", false)
	}
	if f.no == nil {
		f.otherRooms(cmd)
	}
	return f.no
}

// form checks the form of a command and keeps the first refusal.
type form struct{ no *Refusal }

func (f *form) check(field string, ok bool) bool {
	if !ok && f.no == nil {
		f.no = badRequest(field, field+" is missing, malformed or too long")
	}
	return ok && f.no == nil
}

// text checks a string that may be empty. NUL is not allowed, because the state joins names with it. Invalid
// UTF-8 is not allowed, because no replica could decode the log entry.
func (f *form) text(field, s string) {
	if s != "" {
		f.name(field, s, MaxNameBytes)
	}
}

func (f *form) optional(field string, s *string) {
	if s != nil {
		f.text(field, *s)
	}
}

func (f *form) name(field, s string, most int) {
	f.check(field, s != "" && len(s) <= most && strings.IndexByte(s, 0) < 0 && utf8.ValidString(s))
}

func (f *form) place(store, key string) {
	f.name("store", store, MaxStoreBytes)
	f.name("key", key, MaxKeyBytes)
}

// duration checks a duration in ms. A negative one would set a deadline in the past.
func (f *form) duration(field string, ms int64) { f.check(field, ms >= 0 && ms <= MaxDuration) }

// token checks what the state keeps of a token. There are few variables, so that a policy finds them quickly.
func (f *form) token(t *Token) {
	if t == nil {
		return
	}
	for _, text := range [...]string{t.Role, t.Peer, t.Name, t.Ref, t.Key} {
		f.text("token", text)
	}
	f.check("token", len(t.Vars) <= maxVars)
	for name, value := range t.Vars { // in any order: all give the same refusal
		f.name("token", name, MaxNameBytes)
		f.text("token", value)
	}
}

// open checks the settings of the session that the command may open.
func (f *form) open(cmd *Command) {
	o := cmd.Open
	if o == nil {
		return
	}
	f.text("profile", o.Profile)
	f.keep(cmd)
	f.check("raise", !o.Raise || cmd.Kind == CommandOpen)
	f.check("salt", len(o.Salt) <= MaxNameBytes)
	f.duration("grace_ms", o.Grace)
	f.duration("linger_ms", o.Linger)
	f.duration("idle_timeout_ms", o.Idle)
	// Without an idle timeout a session that nobody joins would never end.
	f.check("idle_timeout_ms", o.Idle > 0 || cmd.Kind == CommandJoin || o.Lasting)
}

// join requires either a node, whose heartbeats keep the peer alive, or a TTL. A peer with neither would never
// leave.
func (f *form) join(j *Join) {
	if !f.check("join", j != nil) {
		return
	}
	f.name("key", j.Key, MaxNameBytes)
	f.text("name", j.Name)
	f.text("ref", j.Ref)
	f.text("role", j.Role)
	f.text("node", j.Node)
	f.text("peer", j.Peer)
	f.duration("ttl_ms", j.TTL)
	f.check("ttl_ms", (j.TTL > 0) == (j.Node == ""))
}

func (f *form) setPeer(set *SetPeer) {
	if !f.check("set_peer", set != nil) {
		return
	}
	f.optional("name", set.Name)
	f.optional("ref", set.Ref)
	f.optional("role", set.Role)
}

// seeds checks the first entries of a session. They are puts without conditions, as many as fit into a
// command.
func (f *form) seeds(t *Txn) {
	if t == nil {
		return
	}
	f.check("stores", len(t.If) == 0 && len(t.Else) == 0)
	for i := range t.Then {
		f.check("stores", t.Then[i].Kind == OpPut)
		f.operation(&t.Then[i])
	}
}

// txn checks both branches, also the one that will not run.
func (f *form) txn(t *Txn) {
	if !f.check("txn", t != nil) {
		return
	}
	f.check("if", len(t.If) <= MaxOperations)
	f.check("then", len(t.Then) <= MaxOperations && (!t.Single || len(t.Then) == 1 && len(t.Else) == 0))
	f.check("else", len(t.Else) <= MaxOperations)
	for i := range t.If {
		switch cond := &t.If[i]; {
		case cond.Prefix != nil:
			f.name("store", cond.Store, MaxStoreBytes)
			f.text("prefix", cond.Key)
			f.check("prefix", cond.Session == "" && cond.Fence == 0 && !cond.reads())
		case cond.Session == "":
			f.place(cond.Store, cond.Key)
		default:
			f.text("session", cond.Session)
		}
	}
	for i := range t.Then {
		f.operation(&t.Then[i])
	}
	for i := range t.Else {
		f.operation(&t.Else[i])
	}
}

// operation checks what the kind of the operation needs. It does not parse values: package api has checked
// them, and an operation that computes refuses what is not JSON.
func (f *form) operation(op *Operation) {
	if op.Kind == OpSend {
		f.message(op.Message)
		return
	}
	if op.Kind == OpDeleteMessage && f.check("message", op.Message != nil) {
		f.name("topic", op.Message.Topic, MaxKeyBytes)
		return
	}
	f.name("store", op.Store, MaxStoreBytes)
	switch op.Kind {
	case OpMerge, OpReplace:
		f.keys(op)
		f.fences(op.Fences)
		return
	case OpDeletePrefix:
		if op.Key != "" {
			f.name("prefix", op.Key, MaxKeyBytes)
		}
		f.fences(op.Fences)
		return
	}
	f.name("key", op.Key, MaxKeyBytes)
	if op.Kind.Stores() {
		f.check("value", len(op.Value) > 0)
		f.duration("ttl_ms", op.TTL)
		f.text("bind", op.Bind)
		return
	}
	switch op.Kind {
	case OpAcquire:
		if f.check("lock", op.Lock != nil) {
			f.lock(op.Lock)
			f.check("passive", !op.Lock.Passive)
		}
	case OpGet, OpDelete, OpRelease:
	default:
		f.check("do", false)
	}
}

// keys requires sorted keys without repeats, so that op.setTo can search them, and no key that is both set and
// deleted.
func (f *form) keys(op *Operation) {
	f.check("set", len(op.Set) <= MaxStoreKeys)
	f.check("delete", len(op.Delete) <= MaxStoreKeys && (op.Kind == OpMerge || len(op.Delete) == 0))
	for i := range op.Set {
		f.name("key", op.Set[i].Key, MaxKeyBytes)
		f.check("value", len(op.Set[i].Value) > 0)
		f.check("set", i == 0 || op.Set[i-1].Key < op.Set[i].Key)
	}
	for i, key := range op.Delete {
		f.name("key", key, MaxKeyBytes)
		_, both := op.setTo(key)
		f.check("delete", !both && (i == 0 || op.Delete[i-1] < key))
	}
}

func (f *form) fences(fences []KeyFence) {
	f.check("fences", len(fences) <= MaxStoreKeys)
	for i := range fences {
		f.name("fences", fences[i].Key, MaxKeyBytes)
		f.check("fences", fences[i].Fence > 0 && (i == 0 || fences[i-1].Key < fences[i].Key))
	}
}

func (f *form) message(m *Message) {
	if !f.check("message", m != nil) {
		return
	}
	f.name("topic", m.Topic, MaxKeyBytes)
	f.check("data", len(m.Data) > 0)
	f.check("to", m.Named() <= MaxRecipients)
	for _, list := range m.Recipients() {
		for _, who := range list {
			f.name("to", who, MaxNameBytes)
		}
	}
}

func (f *form) lock(r *LockRequest) {
	f.duration("ttl_ms", r.TTL)
	f.check("permits", r.Permits >= 0 && r.Permits <= MaxDuration && (!r.Shared || r.Permits <= 1))
	f.duration("delay_ms", r.Delay)
	f.check("data", len(r.Data) <= MaxLockData)
}
