package wire

import "encoding/json"

// Version is the version of the protocol.
const Version = 1

// By is the author of a change.
type By struct {
	// Kind is peer, server or system. "server" is any caller that is not a peer, also a guest over HTTP: trust Role.
	Kind string `json:"kind"`
	Peer string `json:"peer,omitempty"`
	Ref  string `json:"ref,omitempty"`
	User string `json:"user,omitempty"`
	Role string `json:"role,omitempty"` // that the author had in the room at the time
}

// Entry is one key of a store.
type Entry struct {
	Key        string          `json:"key"`
	Value      json.RawMessage `json:"value"`
	Version    uint64          `json:"version"`
	Rev        uint64          `json:"rev"`
	CreatedRev uint64          `json:"created_rev"`
	By         By              `json:"by"`
	At         string          `json:"at"` // like all times: RFC 3339 with milliseconds, UTC
	ExpiresAt  string          `json:"expires_at,omitempty"`
	BoundTo    string          `json:"bound_to,omitempty"`
}

// Peer is a participant of a session.
type Peer struct {
	Peer      string          `json:"peer"`
	User      string          `json:"user,omitempty"`
	Ref       string          `json:"ref,omitempty"`
	Role      string          `json:"role"`
	Name      string          `json:"name,omitempty"`
	Data      json.RawMessage `json:"data,omitempty"`
	State     string          `json:"state"` // attached, detached
	JoinedAt  string          `json:"joined_at"`
	JoinedRev uint64          `json:"joined_rev"`
	Node      string          `json:"node,omitempty"` // with ?who=true: the node that has its socket
}

// Holder is one holder of a lock.
type Holder struct {
	Owner       string          `json:"owner"`
	Fence       uint64          `json:"fence"`
	Since       string          `json:"since"`
	ExpiresInMs *int64          `json:"expires_in_ms,omitempty"`
	TTLMs       int64           `json:"ttl_ms,omitempty"` // with ?who=true
	DelayMs     int64           `json:"delay_ms,omitempty"`
	Passive     bool            `json:"passive,omitempty"` // the grant does not keep its room alive
	Data        json.RawMessage `json:"data,omitempty"`
	Who
}

// Waiter is one owner in the queue of a lock.
type Waiter struct {
	Owner   string `json:"owner"`
	Since   string `json:"since"`
	Passive bool   `json:"passive,omitempty"`
	Who
}

// Lock is a lock with its holders and its queue, the next in line first.
type Lock struct {
	Store   string   `json:"store"`
	Key     string   `json:"key"`
	Mode    string   `json:"mode"`
	Permits int      `json:"permits"`
	Holders []Holder `json:"holders"`
	Queue   []Waiter `json:"queue"`

	// DelayEndsInMs is how long the lock cannot be granted, because a lease on it has expired. A lock without
	// holders is in its delay even if this is absent.
	DelayEndsInMs int64 `json:"delay_ends_in_ms,omitempty"`
}

// Limits are the limits of a session. Zero never means unlimited.
type Limits struct {
	ValueBytes    int `json:"value_bytes"`
	KeysPerStore  int `json:"keys_per_store"`
	Stores        int `json:"stores"`
	SessionBytes  int `json:"session_bytes"`
	Peers         int `json:"peers"`
	PeerDataBytes int `json:"peer_data_bytes"`
	MessageBytes  int `json:"message_bytes"`
	Locks         int `json:"locks"`
	LockWaiters   int `json:"lock_waiters"`
	WritesPerS    int `json:"writes_per_s"`
	WritesBurst   int `json:"writes_burst"`
}

// Event is what a watcher receives. Which members are set depends on Type (docs/watching.md, "Events").
type Event struct {
	Type       string          `json:"type"` // put, delete, lock, peer, message, session
	Store      string          `json:"store,omitempty"`
	Key        string          `json:"key,omitempty"`
	Value      json.RawMessage `json:"value,omitempty"`
	Delta      json.RawMessage `json:"delta,omitempty"` // in place of Value, see ApplyDelta
	Version    uint64          `json:"version,omitempty"`
	Rev        uint64          `json:"rev"`
	CreatedRev uint64          `json:"created_rev,omitempty"`
	By         *By             `json:"by,omitempty"`
	At         string          `json:"at,omitempty"`
	ExpiresAt  string          `json:"expires_at,omitempty"`
	BoundTo    string          `json:"bound_to,omitempty"`
	State      string          `json:"state,omitempty"`
	Owner      string          `json:"owner,omitempty"`
	Fence      uint64          `json:"fence,omitempty"`
	Waiting    *int            `json:"waiting,omitempty"`
	Next       []string        `json:"next,omitzero"` // empty if nobody waits
	Peer       *Peer           `json:"peer,omitempty"`
	Session    string          `json:"session,omitempty"`
	Reason     string          `json:"reason,omitempty"`
	Topic      string          `json:"topic,omitempty"`
	Data       json.RawMessage `json:"data,omitempty"`
	From       *By             `json:"from,omitempty"`

	// Only kept messages have these.
	ID   string `json:"id,omitempty"`
	Name string `json:"name,omitempty"` // of the sending peer
	Echo bool   `json:"echo,omitempty"` // the sender has asked to get its own message

	// Only the history with ?all=true has these.
	Previous json.RawMessage `json:"previous,omitempty"` // put, delete: the value before, if the node still has it
	User     string          `json:"user,omitempty"`     // lock: the user of the owner
	Denied   string          `json:"denied,omitempty"`   // peer: why it had to go: revoked, barred or policy
}

// Ephemeral is a message that is not logged. It is not an event and has no revision.
type Ephemeral struct {
	Topic string          `json:"topic"`
	Data  json.RawMessage `json:"data"`
	From  By              `json:"from"`
}

// Filter is one item of a watch. A filter without members lets everything through. Keys selects the types put,
// delete and lock.
type Filter struct {
	Store    string   `json:"store,omitempty"`
	Keys     []string `json:"keys,omitempty"`
	Types    []string `json:"types,omitempty"`
	Topics   []string `json:"topics,omitempty"`
	Snapshot bool     `json:"snapshot,omitempty"`

	// Kept asks for the kept messages of the topics. On the wire it is a field of the request.
	Kept bool `json:"-"`
	// KeptLast limits the snapshot to the last so many kept messages of each topic. It is a field of the request too.
	KeptLast int `json:"-"`
}

// Messages is a page of the kept messages of a topic, the oldest first.
type Messages struct {
	Messages []Event `json:"messages"`
	Next     string  `json:"next,omitempty"`
	Rev      uint64  `json:"rev"`
}

// Snapshot is the part of the state that the filters of a watch let through.
type Snapshot struct {
	Session string             `json:"session,omitempty"` // "", and null on the wire: the room has none
	Stores  map[string][]Entry `json:"stores"`
	Peers   []Peer             `json:"peers"`
	Locks   []Lock             `json:"locks"`

	Messages []Event `json:"messages,omitempty"` // the kept ones, if they were asked for: by topic, the oldest first
}

// If is a condition on one key. All members that are set must match. An absent key has rev 0 and version 0, so
// {"version": 0} also means absent.
type If struct {
	Rev     *uint64         `json:"rev,omitempty"`
	Version *uint64         `json:"version,omitempty"`
	Absent  bool            `json:"absent,omitempty"`
	Exists  bool            `json:"exists,omitempty"`
	Value   json.RawMessage `json:"value,omitempty"`
}

// Cond is a condition of a transaction: on a key (If and Fence) or on the
// session.
type Cond struct {
	Room    string  `json:"room,omitempty"` // over HTTP, another room than that of the transaction
	Store   string  `json:"store,omitempty"`
	Key     string  `json:"key,omitempty"`
	Fence   *uint64 `json:"fence,omitempty"`
	Session string  `json:"session,omitempty"`
	If

	// A condition on all keys with a prefix has these three.
	Prefix *string `json:"prefix,omitempty"`
	Count  *int    `json:"count,omitempty"`
	MaxRev *uint64 `json:"max_rev,omitempty"`

	// Tests is a JSON patch with only the steps "test" and "absent", which the key's value must pass.
	Tests json.RawMessage `json:"tests,omitempty"`

	// Owner is not sent. The Go client notes in it whose lock Fence is, because a fence counts only for its owner.
	Owner string `json:"-"`
}

// Op is one operation of a transaction, and the body of a request for one operation. Which members it has
// depends on Do (docs/websocket.md, "WebSocket").
type Op struct {
	Do       string          `json:"do"`
	Room     string          `json:"room,omitempty"` // over HTTP, another room than that of the transaction
	Store    string          `json:"store,omitempty"`
	Key      string          `json:"key,omitempty"`
	Prefix   *string         `json:"prefix,omitempty"`
	Value    json.RawMessage `json:"value,omitempty"`
	If       *If             `json:"if,omitempty"`
	Fence    *uint64         `json:"fence,omitempty"`
	TTLMs    *int64          `json:"ttl_ms,omitempty"`
	Bind     json.RawMessage `json:"bind,omitempty"`
	Mode     string          `json:"mode,omitempty"`
	Permits  *int            `json:"permits,omitempty"`
	DelayMs  *int64          `json:"delay_ms,omitempty"`
	Data     json.RawMessage `json:"data,omitempty"` // of a lock or a message; the new contents of a store
	OnDetach bool            `json:"release_on_detach,omitempty"`

	// For the verbs that compute a value from the stored one.
	Values json.RawMessage `json:"values,omitempty"` // append, remove: an array
	Unique bool            `json:"unique,omitempty"` // append
	By     json.RawMessage `json:"by,omitempty"`     // add: a number, whose digits are kept
	Merge  json.RawMessage `json:"merge,omitempty"`  // patch: RFC 7396
	Ops    json.RawMessage `json:"ops,omitempty"`    // patch: RFC 6902

	Initial   json.RawMessage `json:"initial,omitempty"`    // what an absent key counts as
	Path      []string        `json:"path,omitempty"`       // add, append, remove: a field in nested objects
	Min       json.RawMessage `json:"min,omitempty"`        // add
	Max       json.RawMessage `json:"max,omitempty"`        // add
	MaxLength *int            `json:"max_length,omitempty"` // append

	// For the verbs that write many keys.
	Set    json.RawMessage   `json:"set,omitempty"` // merge: an object
	Delete []string          `json:"delete,omitempty"`
	Fences map[string]uint64 `json:"fences,omitempty"` // by key
	// AsPut makes a merge clear the TTL and the binding of the keys that it sets. It needs the feature "merge_as_put".
	AsPut bool `json:"as_put,omitempty"`

	// For send, with Data.
	Topic string      `json:"topic,omitempty"`
	To    *Recipients `json:"to,omitempty"`
	Echo  bool        `json:"echo,omitempty"`
	// Ephemeral messages are not logged; a transaction cannot send them.
	Ephemeral bool `json:"ephemeral,omitempty"`

	Message string `json:"message,omitempty"` // for delete_message, with Topic: the id of a kept message

	Break bool `json:"break,omitempty"` // for release, whoever holds the lock; a transaction cannot break one
}

// Recipients are the peers that a message is for: all that one of the lists names.
type Recipients struct {
	Peers []string `json:"peers,omitempty"`
	Users []string `json:"users,omitempty"`
	Refs  []string `json:"refs,omitempty"`
	Roles []string `json:"roles,omitempty"`
}

// Txn is the body of a transaction (docs/writes.md, "Transactions").
type Txn struct {
	If   []Cond `json:"if,omitempty"`
	Then []Op   `json:"then,omitzero"` // an empty branch is [], not absent
	Else []Op   `json:"else,omitempty"`

	// SumsOnly omits the computed values from the results, except those of add. It needs the feature "sums_only".
	SumsOnly bool `json:"sums_only,omitempty"`

	// Rooms has the options of the other rooms of a transaction over HTTP, by name.
	Rooms map[string]TxnRoom `json:"rooms,omitempty"`
}

// TxnRoom says how a transaction treats one of its rooms.
type TxnRoom struct {
	// If the transaction writes the room, Lasting makes it persistent, and OpenMS opens it with this idle timeout.
	Lasting bool  `json:"lasting,omitempty"`
	OpenMS  int64 `json:"open_ms,omitempty"`
	// Session must be the room's live session, even if the transaction only reads the room.
	Session string `json:"session,omitempty"`
}

// OpResult is the result of one operation of a transaction. Entry and Value are absent, and Version is set, if the
// first answer was lost, and the entry was changed before the request was repeated.
type OpResult struct {
	Version *uint64         `json:"version,omitempty"`
	Rev     uint64          `json:"rev,omitempty"`
	Fence   uint64          `json:"fence,omitempty"`
	Existed *bool           `json:"existed,omitempty"`
	Entry   json.RawMessage `json:"entry,omitempty"` // for get: an entry or null
	Value   json.RawMessage `json:"value,omitempty"`
}

// TxnResult is the answer to a transaction.
type TxnResult struct {
	Applied bool       `json:"applied"`
	Rev     uint64     `json:"rev"`
	Results []OpResult `json:"results"`
}

// Member is one node as GET /v1/cluster shows it.
type Member struct {
	ID            string  `json:"id"`
	PeerAddr      string  `json:"peer_addr"`
	HTTPAddr      string  `json:"http_addr"`
	Voter         bool    `json:"voter"`
	Leader        bool    `json:"leader"`
	Applied       uint64  `json:"applied"`
	Lag           uint64  `json:"lag"`
	LastContactMs int64   `json:"last_contact_ms"`
	DiskMs        float64 `json:"disk_ms"`
	Version       string  `json:"version"`
	Healthy       bool    `json:"healthy"`
	// Reach says how the node that answers reaches this one: reachable, catching up, refused, timeout, another node
	// answers, or error. ReachError has the details.
	Reach      string `json:"reach"`
	ReachError string `json:"reach_error,omitempty"`
	// SafeToStop is true if the others go on when this member alone is stopped now. Without a leader it is null.
	SafeToStop *bool `json:"safe_to_stop"`
	// Newcomer is the peer address of a new machine with the same id that waits for this member's place.
	Newcomer string `json:"newcomer,omitempty"`
	// Stopping says that the member has been told to stop, and still serves.
	Stopping bool `json:"stopping,omitempty"`
	// SlowMs is by how much the member's timers are late, if its machine gives it too little processor time.
	SlowMs int64 `json:"slow_ms,omitempty"`
	// Differs names the settings of this member that should be equal on all, and are not, with commas between them:
	// auth, keys, profile, profiles.
	Differs string `json:"differs,omitempty"`
	// LastBackup is when the member last completed a scheduled backup, in RFC 3339.
	LastBackup string `json:"last_backup,omitempty"`
}

// Totals are what the rooms of the whole cluster hold, or may hold.
type Totals struct {
	Rooms int `json:"rooms"`
	Bytes int `json:"bytes"`
	Peers int `json:"peers"`
}

// ClusterLimits is the answer of /v1/cluster/limits: the most that all rooms may hold together (0: there is no limit),
// and what they hold now.
type ClusterLimits struct {
	Totals
	Used    Totals         `json:"used"`
	Lasting *LastingLimits `json:"lasting,omitempty"`
}

// LastingLimits are the limits on all persistent rooms together (0: there is no limit), and their usage.
type LastingLimits struct {
	Rooms     int `json:"rooms"`
	Bytes     int `json:"bytes"`
	UsedRooms int `json:"used_rooms"`
	UsedBytes int `json:"used_bytes"`
}

// LogLevel is the answer of /v1/log-level: debug, info, warn or error.
type LogLevel struct {
	Level string `json:"level"`
}

// Cluster is the answer of GET /v1/cluster.
type Cluster struct {
	Cluster     string  `json:"cluster"`
	ID          string  `json:"id"`     // the node that answers
	Leader      *string `json:"leader"` // node id, null when none is known
	Term        uint64  `json:"term"`
	ConfigIndex uint64  `json:"config_index"`
	Applied     uint64  `json:"applied"`
	Commit      uint64  `json:"commit"`
	Rev         uint64  `json:"rev"`
	// FailureTolerance is how many more voters may fail, null without a leader.
	FailureTolerance *int     `json:"failure_tolerance"`
	Members          []Member `json:"members"`
	// Upgrade is nil if the cluster has the rules of the node that answers.
	Upgrade *Upgrade `json:"upgrade,omitempty"`
	// Webhooks are those that need an operator.
	Webhooks []WebhookProblem `json:"webhooks,omitempty"`
	// Warnings name what needs an operator although the cluster works, such as a missing policy or a failed renewal.
	Warnings []string `json:"warnings,omitempty"`
	// Advice has the paragraphs of Explain, with ?advice=true.
	Advice [][]string `json:"advice,omitempty"`
	// Keys are those with which the node that answers verifies tokens.
	Keys []SigningKey `json:"keys,omitempty"`
}

// SigningKey describes an entry of a node's keys file.
type SigningKey struct {
	ID       string `json:"id"`
	Operator bool   `json:"operator,omitempty"` // it may sign operators' tokens
	Leaked   bool   `json:"leaked,omitempty"`   // it was revoked for good
}

// Upgrade describes rules that have not begun yet. Until they do, nodes can go back to the version before.
type Upgrade struct {
	Rules   int      `json:"rules"`
	Waiting []string `json:"waiting,omitempty"` // the members that last ran a version without these rules
	Begins  string   `json:"begins,omitempty"`  // RFC 3339; "" while members are waited for
	// BlocksWrites says that the cluster takes no writes until these rules begin.
	BlocksWrites bool `json:"blocks_writes,omitempty"`
}
