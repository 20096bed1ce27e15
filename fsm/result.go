package fsm

// Code names a refusal. The strings are those of the protocol; client/wire has the whole table. Here are only those
// with which the state machine answers.
type Code string

// The refusals of the state machine. It answers unavailable only if the connection of a peer is not its newest one: the
// command was certainly not applied, and is safe to repeat on the newest connection.
const (
	CodeBadRequest      Code = "bad_request"
	CodeUnauthenticated Code = "unauthenticated"
	CodeForbidden       Code = "forbidden"
	CodeNotFound        Code = "not_found"
	CodeNoSession       Code = "no_session"
	CodeConflict        Code = "conflict"
	CodeLocked          Code = "locked"
	CodeStaleFence      Code = "stale_fence"
	CodeNotHolder       Code = "not_holder"
	CodeLockTimeout     Code = "lock_timeout"
	CodeWrongType       Code = "wrong_type"
	CodeLimitExceeded   Code = "limit_exceeded"
	CodeSessionEnded    Code = "session_ended"
	CodeUnavailable     Code = "unavailable"
	CodeUnknownOutcome  Code = "unknown_outcome"
	CodeInternal        Code = "internal"
)

// Refusal says why a command was refused. It is the same on every replica. A refused command has changed nothing.
type Refusal struct {
	Code    Code    `cbor:"1,keyasint"`
	Message string  `cbor:"2,keyasint,omitempty"`
	Details Details `cbor:"3,keyasint"`
}

// Details are the details of a refusal. Which fields are set depends on the code (docs/errors.md, "Errors").
type Details struct {
	Store   string `cbor:"1,keyasint,omitempty"`
	Key     string `cbor:"2,keyasint,omitempty"`
	Exists  *bool  `cbor:"3,keyasint,omitempty"` // conflict
	Version uint64 `cbor:"4,keyasint,omitempty"` // conflict
	Rev     uint64 `cbor:"5,keyasint,omitempty"` // conflict
	Value   []byte `cbor:"6,keyasint,omitempty"` // conflict
	Owner   string `cbor:"7,keyasint,omitempty"` // locked: as everybody may see it
	Fence   uint64 `cbor:"8,keyasint,omitempty"` // locked, stale_fence: of the current holder
	Limit   string `cbor:"9,keyasint,omitempty"` // limit_exceeded: the protocol's name of the limit
	Max     int64  `cbor:"10,keyasint,omitempty"`
	Actual  int64  `cbor:"11,keyasint,omitempty"`
	Type    string `cbor:"12,keyasint,omitempty"` // wrong_type
	Reason  string `cbor:"13,keyasint,omitempty"`
	Field   string `cbor:"14,keyasint,omitempty"` // bad_request; forbidden, with Constraint
	Index   *int   `cbor:"15,keyasint,omitempty"` // the refused operation of a transaction
	Action  string `cbor:"16,keyasint,omitempty"` // forbidden: as in a policy
	Topic   string `cbor:"17,keyasint,omitempty"` // forbidden

	// The entry that a condition of the policy is about, if the caller may read it: see State.nameCondition.
	ConditionStore string `cbor:"18,keyasint,omitempty"`
	ConditionKey   string `cbor:"19,keyasint,omitempty"`

	RetryAfter int64 `cbor:"20,keyasint,omitempty"` // ms; forbidden, with the reason every

	Constraint string `cbor:"21,keyasint,omitempty"` // forbidden, with the reason value: see access.Mismatch

	Room string `cbor:"22,keyasint,omitempty"` // that has refused a multi-room write
}

// Error makes *Refusal an error.
func (r *Refusal) Error() string { return string(r.Code) + ": " + r.Message }

// Result is the result of a command. The state keeps what it points to, for repeated requests, so it must not be
// changed.
type Result struct {
	Rev      uint64     `cbor:"1,keyasint"` // of the change, or of the state if nothing changed
	Refusal  *Refusal   `cbor:"2,keyasint,omitempty"`
	Session  string     `cbor:"3,keyasint,omitempty"`
	Peer     string     `cbor:"4,keyasint,omitempty"` // join, attach
	Key      string     `cbor:"5,keyasint,omitempty"` // not used any more: older versions stored a resume key here
	Gen      uint64     `cbor:"6,keyasint,omitempty"` // join, attach: the attach generation
	Created  bool       `cbor:"7,keyasint,omitempty"` // open: this command opened the session
	Applied  bool       `cbor:"8,keyasint,omitempty"` // txn: the conditions held, so Then ran
	Ops      []OpResult `cbor:"9,keyasint,omitempty"`
	Waiting  int        `cbor:"10,keyasint,omitempty"` // acquire: position in the queue, 1 is the next
	Waiter   uint64     `cbor:"11,keyasint,omitempty"` // acquire: id of the waiter, a revision; see WaitEnd
	Fence    uint64     `cbor:"12,keyasint,omitempty"` // acquire
	Changed  bool       `cbor:"13,keyasint,omitempty"` // the command has changed something, and Rev is its revision
	Repeated bool       `cbor:"-"`                     // the remembered answer to an earlier request
	Cost     int        `cbor:"-"`                     // see Session.Cost
}

// code is that of the refusal, "" if there is none.
func (r *Result) code() Code {
	if r.Refusal == nil {
		return ""
	}
	return r.Refusal.Code
}

// OpResult is the result of one operation.
type OpResult struct {
	Version uint64 `cbor:"1,keyasint,omitempty"`
	Rev     uint64 `cbor:"2,keyasint,omitempty"` // of the entry after the operation
	Fence   uint64 `cbor:"3,keyasint,omitempty"`
	Existed bool   `cbor:"4,keyasint,omitempty"` // delete: there was something to delete
	Created bool   `cbor:"5,keyasint,omitempty"` // a write of one key: the entry was absent
	Entry   *Entry `cbor:"6,keyasint,omitempty"` // get; nil when absent
	Value   []byte `cbor:"7,keyasint,omitempty"` // operations that compute one
}

// returned returns the size of the values in a result.
func (r *OpResult) returned() int {
	if r.Entry != nil {
		return size(r.Entry.Key, r.Entry.Value)
	}
	return len(r.Value)
}

// BatchStatus says what has happened to a batch.
type BatchStatus uint8

// The statuses. BatchGap and BatchStale change nothing.
const (
	BatchApplied  BatchStatus = 0
	BatchRepeated BatchStatus = 1 // it was applied before; Results are the stored ones, if they are still kept
	BatchGap      BatchStatus = 2 // a number before it has not been applied
	BatchStale    BatchStatus = 3 // of an older incarnation, of one that is not registered, or of another process
)

// BatchOutcome says what has happened to a batch in a log entry.
type BatchOutcome struct {
	Node        string
	Incarnation uint64
	Seq         uint64
	Process     uint64 // of a registration: Register.Process
	Status      BatchStatus
	Results     []Result
	Time        int64       // cluster time of the log entry, ms
	Tenants     []TenantUse // of an applied batch; a tenant may occur several times
}

// WaitEnd says how the wait for a lock has ended. If Refusal is nil, the waiter has got the lock with Fence. Otherwise
// it gave up, or its peer has left, or the session has ended.
type WaitEnd struct {
	Room, Session string
	Store, Key    string
	Waiter        uint64 // Result.Waiter of the acquire
	Rev           uint64
	Fence         uint64
	Refusal       *Refusal
}

// Deadline is a time at which something ends. The leader then proposes Timer, and sets its Term. A Lease can be
// renewed, and only the leader knows the renewals: the lease ends TTL after the last one. A new leader gives it a full
// TTL.
type Deadline struct {
	At    int64 // cluster time, ms
	Timer Control
	Lease bool
	TTL   int64 // ms, of a lease
}
