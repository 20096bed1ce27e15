package fsm

import "conclave/lock"

// MaxCommandBytes is the most bytes of an encoded command. MaxLogEntryBytes is the most bytes of a log entry,
// unless it holds a single command.
const (
	MaxCommandBytes  = 2 << 20
	MaxLogEntryBytes = 512 << 10
)

// BatchWindow is how many batches a node may send before the first of them is answered. The state keeps the
// results of as many.
const BatchWindow = 8

// StartBits is how many low bits of an incarnation count the starts of a data folder. The bits above are a
// number of the directory itself. So a node that lost its disk, and counts from the beginning, never uses an
// incarnation again.
const StartBits = 21

// LogEntry is the content of one raft log entry. The leader sets Time, Wall and Term. Time counts only if the
// entry is of the raft term Term: cluster time stands still without a leader. Wall is for display only: no
// rule compares it.
type LogEntry struct {
	V        int       `cbor:"1,keyasint"`           // see Format; the first entry with a higher one begins those rules
	Time     int64     `cbor:"2,keyasint,omitempty"` // cluster time, ms
	Wall     int64     `cbor:"3,keyasint,omitempty"` // Unix ms
	Batches  []Batch   `cbor:"4,keyasint,omitempty"`
	Controls []Control `cbor:"5,keyasint,omitempty"` // applied before the batches
	Term     uint64    `cbor:"6,keyasint,omitempty"`
}

// Batch is a list of commands of one node. The batches of an incarnation are numbered from 1, without gaps.
// Batch 0 registers the incarnation and carries Register.
type Batch struct {
	Node        string    `cbor:"1,keyasint"`
	Incarnation uint64    `cbor:"2,keyasint"`
	Seq         uint64    `cbor:"3,keyasint"`
	Register    *Register `cbor:"4,keyasint,omitempty"`
	Commands    []Command `cbor:"5,keyasint,omitempty"`

	// Sealed stands for Commands on the way to the log, if it is not nil. Then no member may change.
	Sealed *Sealed `cbor:"-"`
}

// Register is what a node tells the others about itself when it starts.
type Register struct {
	PeerAddr string   `cbor:"1,keyasint,omitempty"`
	HTTPAddr string   `cbor:"2,keyasint,omitempty"`
	Version  string   `cbor:"3,keyasint,omitempty"`
	Features []string `cbor:"4,keyasint,omitempty"`
	Memory   int      `cbor:"5,keyasint,omitempty"` // bytes that its process may use; 0: not known
	Process  uint64   `cbor:"6,keyasint,omitempty"` // random; tells processes with the same incarnation apart
}

// ControlKind is the kind of a Control.
type ControlKind uint8

// The controls. Those with a Term are timers. They are applied only in a log entry of that raft term, and only if the
// thing that they end is still as the leader saw it: Control.Rev must be its revision.
const (
	ControlGenesis   ControlKind = 1  // name the cluster, once: Cluster
	ControlReplica   ControlKind = 2  // Node is a permanent non-voter, or with Off no longer one
	ControlForget    ControlKind = 3  // Node has left the cluster: drop its record
	ControlLeaseEnd  ControlKind = 4  // timer: Store, Key, Fence
	ControlWaitEnd   ControlKind = 5  // timer: Store, Key; Rev: when the waiter queued
	ControlEntryEnd  ControlKind = 6  // timer: Store, Key; Rev: of the entry
	ControlPeerEnd   ControlKind = 7  // timer: Peer; Rev: its generation. Its grace or its TTL is over
	ControlLingerEnd ControlKind = 8  // timer: the linger of a session is over; Rev: since when it is empty
	ControlIdleEnd   ControlKind = 9  // timer: the idle timeout of a session is over; Rev: of its last use
	ControlNodeGone  ControlKind = 10 // timer: Node, Incarnation, Peers, ExtraGrace; one for each room
	ControlDelayEnd  ControlKind = 11 // timer: Store, Key; the delay of a lock is over
	ControlHash      ControlKind = 12 // all replicas hash their states: Part, Parts; Rev is HashVersion
	ControlTellQueue ControlKind = 13 // timer: Store, Key; watchers are told of the queue of a lock
	ControlTidy      ControlKind = 14 // timer: a session drops what is too old

	ControlTellChanged ControlKind = 15 // timer: webhooks get the state of a session that has changed

	ControlTidySequences ControlKind = 16 // timer: the records of sequences that have expired are dropped; it has no room
)

// Control is a command that the leader itself proposes. It is never forwarded.
type Control struct {
	Kind        ControlKind `cbor:"1,keyasint"`
	Term        uint64      `cbor:"2,keyasint,omitempty"`
	Room        string      `cbor:"3,keyasint,omitempty"`
	Session     string      `cbor:"4,keyasint,omitempty"`
	Store       string      `cbor:"5,keyasint,omitempty"`
	Key         string      `cbor:"6,keyasint,omitempty"`
	Fence       uint64      `cbor:"7,keyasint,omitempty"`
	Peer        string      `cbor:"8,keyasint,omitempty"`
	Rev         uint64      `cbor:"9,keyasint,omitempty"` // of what the leader saw
	Node        string      `cbor:"10,keyasint,omitempty"`
	Incarnation uint64      `cbor:"11,keyasint,omitempty"`
	Peers       []PeerGen   `cbor:"12,keyasint,omitempty"`
	Cluster     string      `cbor:"13,keyasint,omitempty"`
	Off         bool        `cbor:"14,keyasint,omitempty"`
	Part        uint64      `cbor:"15,keyasint,omitempty"` // see HashRequest
	Parts       uint64      `cbor:"16,keyasint,omitempty"`
	ExtraGrace  int64       `cbor:"17,keyasint,omitempty"` // ms; see Peer.ExtraGrace
}

// PeerGen is a peer with the generation that the leader saw.
type PeerGen struct {
	Peer string `cbor:"1,keyasint"`
	Gen  uint64 `cbor:"2,keyasint"`
}

// CommandKind is the kind of a Command.
type CommandKind uint8

// The commands. CommandNone does nothing: it replaces a command of a batch that is no longer wanted.
const (
	CommandNone    CommandKind = 0
	CommandOpen    CommandKind = 1  // open a session without joining (PUT room): Open, Txn (pre-seeding puts)
	CommandEnd     CommandKind = 2  // end the session
	CommandJoin    CommandKind = 3  // Join; starts a session if the room has none
	CommandAttach  CommandKind = 4  // Attach
	CommandDetach  CommandKind = 5  // the socket of the peer Target broke; Caller.Gen tells which socket
	CommandLeave   CommandKind = 6  // Target leaves, or is removed by another caller
	CommandSetPeer CommandKind = 7  // SetPeer on Target
	CommandTxn     CommandKind = 8  // Txn: every write, locks included
	CommandAcquire CommandKind = 9  // Acquire: like OpAcquire, but it may wait
	CommandCancel  CommandKind = 10 // Cancel a waiting acquire
	CommandLimits  CommandKind = 11 // an operator sets Limits, for the whole cluster; it has no room
	CommandGreeted CommandKind = 12 // the Client has the answer to its hello, Request
	CommandPolicy  CommandKind = 13 // an operator sets Policy; it has no room
	CommandRevoke  CommandKind = 14 // an operator revokes tokens (Revoke); it has no room
	CommandAuth    CommandKind = 15 // a peer shows another token: Caller.Token
	CommandUnbar   CommandKind = 16 // the user Target may come back
	CommandWebhook CommandKind = 17 // Webhook; it has no room
	CommandCall    CommandKind = 18 // the call server of the room tells of an event: Call
	CommandBar     CommandKind = 19 // a backend bans the user Target, who need not be in the room
	CommandSeal    CommandKind = 20 // use up the keys Seals; it has no room
)

// Command is one request of a client.
type Command struct {
	Kind    CommandKind `cbor:"1,keyasint"`
	Room    string      `cbor:"2,keyasint,omitempty"`
	Session string      `cbor:"3,keyasint,omitempty"` // the session that must be live (session_ended); "" accepts any
	Caller  Caller      `cbor:"4,keyasint"`

	// Client and Request identify a request over a WebSocket. Idem (its Idempotency-Key) and Hash identify a
	// request over HTTP. Without Client and Idem the answer is not remembered.
	Client  string `cbor:"5,keyasint,omitempty"`
	Request uint64 `cbor:"6,keyasint,omitempty"`
	Idem    string `cbor:"7,keyasint,omitempty"`
	Hash    []byte `cbor:"8,keyasint,omitempty"`

	Open    *Open    `cbor:"9,keyasint,omitempty"` // settings of the session to open if the room has none
	Txn     *Txn     `cbor:"10,keyasint,omitempty"`
	Acquire *Acquire `cbor:"11,keyasint,omitempty"`
	Join    *Join    `cbor:"12,keyasint,omitempty"`
	Attach  *Attach  `cbor:"13,keyasint,omitempty"`
	SetPeer *SetPeer `cbor:"14,keyasint,omitempty"`
	Cancel  *Cancel  `cbor:"15,keyasint,omitempty"`
	Target  string   `cbor:"16,keyasint,omitempty"` // a peer id
	Reason  string   `cbor:"17,keyasint,omitempty"` // of CommandLeave: left, removed

	// Hello is the id of the hello of the Client's connection. The client may have sent requests with lower ids
	// before, over earlier connections. An observer's first attempt and any repeat give a higher id instead: if the
	// session has no record of the client, it refuses all ids below Hello as forgotten.
	Hello uint64 `cbor:"18,keyasint,omitempty"`

	Limits *Totals `cbor:"19,keyasint,omitempty"` // 0: stays as it is; a negative number: back to its default

	Policy *SetPolicy `cbor:"20,keyasint,omitempty"`
	Revoke *Revoke    `cbor:"21,keyasint,omitempty"`
	Bar    bool       `cbor:"22,keyasint,omitempty"` // of CommandLeave: the user of Target is barred for this session

	Webhook *WebhookChange `cbor:"23,keyasint,omitempty"`
	Call    *CallEvent     `cbor:"24,keyasint,omitempty"`

	// Floor is the lowest number that the client of a numbered Idem may still repeat: see request_floor.go. For
	// the floors of a socket's Client, see socket_floor.go.
	Floor     uint64 `cbor:"25,keyasint,omitempty"`
	WaitFloor uint64 `cbor:"26,keyasint,omitempty"` // 0 if no acquire below Floor lacks its outcome

	Fences []Fence `cbor:"27,keyasint,omitempty"` // the command is applied only if all of these grants are held

	Pipeline uint64   `cbor:"28,keyasint,omitempty"` // the same for the writes of one HTTP batch: see pipeline.go
	Seals    []string `cbor:"29,keyasint,omitempty"` // idempotency keys: see seal.go
}

// CallerKind is the kind of a Caller.
type CallerKind uint8

// The kinds of callers.
const (
	CallerServer CallerKind = 0 // a token without a peer
	CallerPeer   CallerKind = 1
	CallerSystem CallerKind = 2
)

// Caller is who sent the command. Package api has checked it.
type Caller struct {
	Kind CallerKind `cbor:"1,keyasint,omitempty"`
	Peer string     `cbor:"2,keyasint,omitempty"`
	// Attach generation of the socket, 0 without one; an old one is refused.
	Gen   uint64 `cbor:"3,keyasint,omitempty"`
	User  string `cbor:"4,keyasint,omitempty"` // the token's subject
	Owner string `cbor:"5,keyasint,omitempty"` // owner name for locks over HTTP

	// Address identifies the client where callers have shares of something: the token's user, or without a token the
	// address. Many clients can have the same. Servers have none.
	Address string `cbor:"6,keyasint,omitempty"`

	// Token is nil for callers of a node that wants no tokens: they may do everything. What a peer may do is up to the
	// session, whatever its commands say: they have no Token, except CommandAuth.
	Token *Token `cbor:"7,keyasint,omitempty"`
}

// Token is what the state machine needs of a caller's token, besides its subject (Caller.User). Immutable.
type Token struct {
	Role   string            `cbor:"1,keyasint,omitempty"`
	Vars   map[string]string `cbor:"2,keyasint,omitempty"` // for the policy
	Opens  bool              `cbor:"3,keyasint,omitempty"` // see access.Who
	Peer   string            `cbor:"4,keyasint,omitempty"` // the peer that a caller without one stands for in the policy
	Name   string            `cbor:"5,keyasint,omitempty"` // of the peer; nobody else can change it
	Ref    string            `cbor:"6,keyasint,omitempty"` // likewise
	Key    string            `cbor:"7,keyasint,omitempty"` // id of the key that signed the token
	Issued int64             `cbor:"8,keyasint,omitempty"` // Unix s; 0 if the token does not say; see also RenewedAt
}

// SetPolicy sets the policy of the rooms that fit a pattern.
type SetPolicy struct {
	Rooms string  `cbor:"1,keyasint"`
	Text  []byte  `cbor:"2,keyasint,omitempty"` // JSON; none: the rooms get the policy of the next shorter pattern
	IfRev *uint64 `cbor:"3,keyasint,omitempty"` // the revision of the present policy, 0 if there must be none; nil: any
}

// Revoke refuses the tokens of a user, or those that a key has signed, unless they were issued later. With both, it
// refuses the tokens that the key has signed for the user.
type Revoke struct {
	User string `cbor:"1,keyasint,omitempty"`
	Key  string `cbor:"2,keyasint,omitempty"`
	For  int64  `cbor:"3,keyasint"`           // ms
	Lift bool   `cbor:"4,keyasint,omitempty"` // end the revocation instead; For is not used
	// Leaked says that others know the secret of Key. All of its tokens are refused, whenever they claim to have been
	// issued, until the revocation is lifted. For is not used.
	Leaked bool `cbor:"5,keyasint,omitempty"`
}

// LockOwner returns the caller as an owner of locks. It returns the zero Owner if the caller cannot own any.
func (c Caller) LockOwner() lock.Owner {
	switch {
	case c.Kind == CallerPeer:
		return lock.Owner{Peer: c.Peer}
	case c.Owner != "":
		return lock.Owner{Subject: c.User, Name: c.Owner}
	}
	return lock.Owner{}
}

// Open has the settings of a new session. It has the limits themselves and not only the name of their profile,
// since the configurations of the replicas may differ.
type Open struct {
	Profile string `cbor:"1,keyasint,omitempty"`
	Limits  Limits `cbor:"2,keyasint"`
	Grace   int64  `cbor:"3,keyasint,omitempty"` // ms
	Linger  int64  `cbor:"4,keyasint,omitempty"` // ms
	Idle    int64  `cbor:"5,keyasint,omitempty"` // ms; 0 for a session started by a join
	Salt    []byte `cbor:"6,keyasint,omitempty"` // random; see Session.ShowOwner

	Lasting  bool `cbor:"7,keyasint,omitempty"`  // see lasting.go. Idle is the silence that ends it, 0 for none
	AlsoLive bool `cbor:"8,keyasint,omitempty"`  // with Lasting: a live session lasts, too; needs the right open
	Chosen   bool `cbor:"9,keyasint,omitempty"`  // not all is from the profile: to start it needs the right open
	NewIdle  bool `cbor:"10,keyasint,omitempty"` // with AlsoLive: Idle also counts for a session that lasts already

	Keep []Keep `cbor:"11,keyasint,omitempty"` // sorted by Topics; also for a live session; needs the right open

	Raise bool `cbor:"12,keyasint,omitempty"` // of CommandOpen: a live session gets Profile and Limits, too
}

// Join makes a peer. Key is the hash of its resume key (see HashKey), which package api draws. A peer with a socket has
// the Node that serves it; a peer without one has a TTL. With a token, Ref and Role are those of the token, and so is
// Name if the token has one.
type Join struct {
	Key         string `cbor:"1,keyasint"`
	Name        string `cbor:"2,keyasint,omitempty"`
	Ref         string `cbor:"3,keyasint,omitempty"`
	Role        string `cbor:"4,keyasint,omitempty"`
	Data        []byte `cbor:"5,keyasint,omitempty"`
	Node        string `cbor:"6,keyasint,omitempty"`
	Incarnation uint64 `cbor:"7,keyasint,omitempty"`
	TTL         int64  `cbor:"8,keyasint,omitempty"` // ms
	Peer        string `cbor:"9,keyasint,omitempty"` // fixed peer id of the token; a live peer is taken over
}

// Attach gives a peer a new connection: within its grace, or in place of an older connection. Caller.Token is the token
// that came with it, if any.
type Attach struct {
	Peer        string `cbor:"1,keyasint"`
	Key         string `cbor:"2,keyasint"` // hash of the resume key
	Node        string `cbor:"3,keyasint"`
	Incarnation uint64 `cbor:"4,keyasint"`
	Client      string `cbor:"5,keyasint,omitempty"` // the client's handle, for Peer.Client
	Tokens      bool   `cbor:"6,keyasint,omitempty"` // the node wants tokens: a peer that joined without one cannot resume
}

// SetPeer changes what others see of a peer. Fields that are nil stay as they are.
type SetPeer struct {
	Name *string `cbor:"1,keyasint,omitempty"`
	Ref  *string `cbor:"2,keyasint,omitempty"`
	Role *string `cbor:"3,keyasint,omitempty"`
	Data []byte  `cbor:"4,keyasint,omitempty"`
}

// Txn is a transaction: Then runs if all conditions hold, Else otherwise. All writes are transactions. A
// Single one is a request for one operation: it has no other, and its refusal names no index.
type Txn struct {
	If     []Condition `cbor:"1,keyasint,omitempty"`
	Then   []Operation `cbor:"2,keyasint,omitempty"`
	Else   []Operation `cbor:"3,keyasint,omitempty"`
	Single bool        `cbor:"4,keyasint,omitempty"`
	Skips  uint64      `cbor:"5,keyasint,omitempty"` // after a conflict, so many next commands of the batch do not run

	PassesBounds bool `cbor:"6,keyasint,omitempty"` // a conflict with the reason "bound" skips nothing
	SumsOnly     bool `cbor:"7,keyasint,omitempty"` // of the computed values, only sums are returned

	Rooms []TxnRoom `cbor:"8,keyasint,omitempty"`
}

// TxnRoom says for another room of a transaction what Command.Session and Command.Open say for that of the command.
type TxnRoom struct {
	Room    string `cbor:"1,keyasint"`
	Session string `cbor:"2,keyasint,omitempty"` // also if the room is only read
	Open    *Open  `cbor:"3,keyasint,omitempty"` // only if the chosen branch writes the room
}

// Condition is a condition on a key (If, Fence, Tests) or, if Session is set, on the session. With Prefix it is one on
// all keys that begin with Key.
type Condition struct {
	Store   string `cbor:"1,keyasint,omitempty"`
	Key     string `cbor:"2,keyasint,omitempty"`
	If      If     `cbor:"3,keyasint"`
	Fence   uint64 `cbor:"4,keyasint,omitempty"` // 0: any
	Session string `cbor:"5,keyasint,omitempty"`

	Prefix *Prefix `cbor:"6,keyasint,omitempty"`
	Tests  []byte  `cbor:"7,keyasint,omitempty"` // a JSON patch with only the steps test and absent

	Room string `cbor:"8,keyasint,omitempty"` // "" for the room of the command: see other_rooms.go
}

// If says what an entry must be. All fields that are set must match. An absent entry has rev 0 and version 0.
type If struct {
	Rev     *uint64 `cbor:"1,keyasint,omitempty"`
	Version *uint64 `cbor:"2,keyasint,omitempty"`
	Absent  bool    `cbor:"3,keyasint,omitempty"`
	Exists  bool    `cbor:"4,keyasint,omitempty"`
	Value   []byte  `cbor:"5,keyasint,omitempty"` // JSON equality
}

// OpKind is the kind of an Operation.
type OpKind uint8

// The operations. Their numbers never change.
//
// OpUpdate to OpPatch compute the new value from the stored one. If it is the same, byte for byte, and the
// operation has no TTL and no Bind, then nothing changes and the entry keeps its revision. A put always
// writes. A put without TTL and Bind clears those of the entry; all other writes keep what they do not set.
//
// OpMerge, OpReplace and OpDeletePrefix change several keys of a store, all or none, in the order of the keys.
// To change a locked key they need its fence in Fences. Every fence in Fences must be the caller's current
// one, even if its key does not change.
const (
	OpGet     OpKind = 1
	OpPut     OpKind = 2
	OpDelete  OpKind = 3
	OpAcquire OpKind = 4 // without waiting
	OpRelease OpKind = 5
	// Value: array to array appends, object to object sets its members, anything else replaces.
	OpUpdate       OpKind = 6
	OpAppend       OpKind = 7  // Value: an array of items to append; an absent entry counts as []
	OpRemove       OpKind = 8  // Value: an array of items to remove; an absent entry stays absent
	OpAdd          OpKind = 9  // Value: a number; an absent entry counts as 0
	OpPatch        OpKind = 10 // Value: a merge patch (RFC 7396) or, with Steps, a JSON patch (RFC 6902)
	OpMerge        OpKind = 11 // Set and Delete: absent keys may be deleted; equal values are written again
	OpReplace      OpKind = 12 // Set: all that the store holds afterwards; equal values (EqualJSON) are not written
	OpDeletePrefix OpKind = 13 // Key: the prefix, "" for all keys
	OpSend         OpKind = 14 // Message

	OpDeleteMessage OpKind = 15 // Message: Topic and ID
)

// Operation is one step of a transaction.
type Operation struct {
	Kind  OpKind       `cbor:"1,keyasint"`
	Store string       `cbor:"2,keyasint,omitempty"` // set for all but OpSend and OpDeleteMessage
	Key   string       `cbor:"3,keyasint,omitempty"`
	Value []byte       `cbor:"4,keyasint,omitempty"`  // compact JSON
	If    *If          `cbor:"5,keyasint,omitempty"`  // for writes of one key
	Fence uint64       `cbor:"6,keyasint,omitempty"`  // 0: none
	TTL   int64        `cbor:"7,keyasint,omitempty"`  // ms; 0: none
	Bind  string       `cbor:"8,keyasint,omitempty"`  // peer the entry is bound to
	Lock  *LockRequest `cbor:"9,keyasint,omitempty"`  // for OpAcquire
	Break bool         `cbor:"10,keyasint,omitempty"` // for OpRelease: also a lock that another holds

	// For OpAppend: only items that the array does not have, each once.
	Unique  bool       `cbor:"11,keyasint,omitempty"`
	Steps   bool       `cbor:"12,keyasint,omitempty"` // for OpPatch: Value is an RFC 6902 patch
	Set     []KeyValue `cbor:"13,keyasint,omitempty"` // sorted, each key once; so are Delete and Fences
	Delete  []string   `cbor:"14,keyasint,omitempty"` // no key that Set has
	Fences  []KeyFence `cbor:"15,keyasint,omitempty"`
	Message *Message   `cbor:"16,keyasint,omitempty"`

	Options *ComputeOptions `cbor:"17,keyasint,omitempty"` // for OpUpdate to OpAdd

	AsPut bool `cbor:"18,keyasint,omitempty"` // for OpMerge: the keys of Set lose their TTL and their bound peer

	Room string `cbor:"19,keyasint,omitempty"` // "" for the room of the command: see other_rooms.go
}

// KeyValue is a key and its new value.
type KeyValue struct {
	Key   string `cbor:"1,keyasint"`
	Value []byte `cbor:"2,keyasint"` // compact JSON
}

// KeyFence is a key and the fence of the caller's lock on it.
type KeyFence struct {
	Key   string `cbor:"1,keyasint"`
	Fence uint64 `cbor:"2,keyasint"`
}

// Message is a message to peers. Without Peers, Refs, Roles and Users it is for all, otherwise for those that one of
// the lists names. The sender gets it only with Echo.
type Message struct {
	Topic string   `cbor:"1,keyasint"`
	Data  []byte   `cbor:"2,keyasint"` // compact JSON
	Peers []string `cbor:"3,keyasint,omitempty"`
	Refs  []string `cbor:"4,keyasint,omitempty"`
	Roles []string `cbor:"5,keyasint,omitempty"`
	Echo  bool     `cbor:"6,keyasint,omitempty"`
	Users []string `cbor:"7,keyasint,omitempty"`

	ID MessageID `cbor:"8,keyasint,omitempty"` // only for OpDeleteMessage
}

// LockRequest is what an acquire asks for.
type LockRequest struct {
	TTL      int64  `cbor:"1,keyasint,omitempty"` // ms; 0: until the peer leaves
	OnDetach bool   `cbor:"2,keyasint,omitempty"` // ends when the peer is detached, without its grace
	Shared   bool   `cbor:"3,keyasint,omitempty"`
	Permits  int    `cbor:"4,keyasint,omitempty"` // how many may hold the lock; 0 counts as 1; not for shared locks
	Delay    int64  `cbor:"5,keyasint,omitempty"` // ms in which nobody gets the lock after this lease has expired
	Data     []byte `cbor:"6,keyasint,omitempty"`
	Passive  bool   `cbor:"7,keyasint,omitempty"` // see passive_locks.go; only for CommandAcquire
}

// Acquire asks for a lock and may wait for it.
type Acquire struct {
	Store string      `cbor:"1,keyasint"`
	Key   string      `cbor:"2,keyasint"`
	Lock  LockRequest `cbor:"3,keyasint"`
	Wait  int64       `cbor:"4,keyasint,omitempty"` // ms; 0: do not wait
	// Node and Incarnation are the node that serves a waiter without a socket. When the node has restarted,
	// the waiter is skipped. Name is one that no other request has, not even a repeat of this one.
	Node        string `cbor:"5,keyasint,omitempty"`
	Incarnation uint64 `cbor:"6,keyasint,omitempty"`
	Name        string `cbor:"7,keyasint,omitempty"`

	Instance string `cbor:"8,keyasint,omitempty"` // see lock.Waiter.Instance; not for peers
}

// Cancel ends the wait of a client's request (Command.Client, Request). The answer is the fence if the lock was
// granted before, otherwise lock_timeout.
//
// With Name it undoes the acquire that has this name, whose client has gone: it ends the wait, or takes the grant
// back unless another request of the owner was told of it. A repeat with the acquire's idempotency key (Idem) then
// asks again. The answer is always lock_timeout.
type Cancel struct {
	Store   string `cbor:"1,keyasint,omitempty"`
	Key     string `cbor:"2,keyasint,omitempty"`
	Request uint64 `cbor:"3,keyasint,omitempty"`
	Name    string `cbor:"4,keyasint,omitempty"`
	Idem    string `cbor:"5,keyasint,omitempty"`

	Instance string `cbor:"6,keyasint,omitempty"` // of the acquire
}

// Limits are the limits of a session; see docs/limits.md, "Limits".
type Limits struct {
	ValueBytes    int `cbor:"1,keyasint"`
	KeysPerStore  int `cbor:"2,keyasint"`
	Stores        int `cbor:"3,keyasint"`
	SessionBytes  int `cbor:"4,keyasint"`
	Peers         int `cbor:"5,keyasint"`
	PeerDataBytes int `cbor:"6,keyasint"`
	MessageBytes  int `cbor:"7,keyasint"`
	Locks         int `cbor:"8,keyasint"`
	LockWaiters   int `cbor:"9,keyasint"`
	WritesPerS    int `cbor:"10,keyasint"`
	WritesBurst   int `cbor:"11,keyasint"`
}
