package fsm

import "conclave/lock"

// By is the author of a change.
type By struct {
	Kind CallerKind `cbor:"1,keyasint,omitempty"`
	Peer string     `cbor:"2,keyasint,omitempty"`
	Ref  string     `cbor:"3,keyasint,omitempty"`
	User string     `cbor:"4,keyasint,omitempty"`
	Role string     `cbor:"5,keyasint,omitempty"` // that the author had in the room at the time
}

// Entry is a key with its value. It is immutable: a change makes a new one.
type Entry struct {
	Key        string `cbor:"1,keyasint"`
	Value      []byte `cbor:"2,keyasint"` // compact JSON
	Version    uint64 `cbor:"3,keyasint"`
	Rev        uint64 `cbor:"4,keyasint"`
	CreatedRev uint64 `cbor:"5,keyasint"`
	By         By     `cbor:"6,keyasint"`
	At         int64  `cbor:"7,keyasint"`           // wall, Unix ms
	Expires    int64  `cbor:"8,keyasint,omitempty"` // cluster time, ms; 0: never
	ExpiresAt  int64  `cbor:"9,keyasint,omitempty"` // the same time as wall time, for display and for asOf.Is
	Bound      string `cbor:"10,keyasint,omitempty"`
	Address    string `cbor:"11,keyasint,omitempty"` // of the caller that wrote it last: see change.charge
}

// Peer is a participant of a session. It is immutable: a change makes a new one.
type Peer struct {
	ID          string `cbor:"1,keyasint"`
	Key         string `cbor:"2,keyasint"` // hash of the resume key, see HashKey
	User        string `cbor:"3,keyasint,omitempty"`
	Ref         string `cbor:"4,keyasint,omitempty"`
	Role        string `cbor:"5,keyasint,omitempty"`
	Name        string `cbor:"6,keyasint,omitempty"`
	Data        []byte `cbor:"7,keyasint,omitempty"`
	Attached    bool   `cbor:"8,keyasint,omitempty"`
	HasClaimed  bool   `cbor:"22,keyasint,omitempty"` // see noteClaims; beside Attached, it takes no memory
	Dismissed   bool   `cbor:"23,keyasint,omitempty"` // its user has lost a member key: it may do nothing, and leaves by its timer
	Gen         uint64 `cbor:"9,keyasint"`            // generation: revision of its last join, attach or detach
	Node        string `cbor:"10,keyasint,omitempty"`
	Incarnation uint64 `cbor:"11,keyasint,omitempty"`
	TTL         int64  `cbor:"12,keyasint,omitempty"` // ms; only for a peer without a socket
	Deadline    int64  `cbor:"13,keyasint,omitempty"` // cluster time at which it leaves: the end of its grace or TTL
	JoinedAt    int64  `cbor:"14,keyasint"`           // wall, Unix ms
	JoinedRev   uint64 `cbor:"15,keyasint"`
	// Client is the name of the client whose connection attached the peer last. If the connection before was of the
	// same client, this one may be older: the log can get a copy of its hello late. See takeoverIsFresh in package api.
	Client string `cbor:"16,keyasint,omitempty"`

	Address string `cbor:"17,keyasint,omitempty"` // from which it joined: see change.charge

	Token *Token `cbor:"18,keyasint,omitempty"` // nil: the peer may do everything. Its role is in Role
	Since uint64 `cbor:"19,keyasint,omitempty"` // rev since which it has this role and token

	// Hello is the id of the hello with which Client attached the peer last, 0 if it is not known. By it, the client's
	// connection can tell a late hello from a newer one.
	Hello uint64 `cbor:"20,keyasint,omitempty"`

	// ExtraGrace is the part of a detached peer's Deadline, in ms, that it got because its node fell silent, or for
	// what it holds: its client needs that time to notice.
	ExtraGrace int64 `cbor:"21,keyasint,omitempty"`
}

// View is the state as of one revision. It is immutable, and any number of goroutines may read it without a mutex.
// Nothing that it refers to may be changed.
type View struct {
	s        *State
	roomless *State   // what OfRoom keeps of s; made once, because each watcher calls that for each change
	only     *Session // in place of all rooms: see OfRoom
	lastRoom roomCache
}

// newView returns the view of a state that nobody changes any more.
func newView(s *State) *View {
	return &View{s: s, roomless: &State{
		rev: s.rev, index: s.index, now: s.now, wall: s.wall, cluster: s.cluster, restored: s.restored, rules: s.rules,
		known: s.known, policies: s.policies, policiesRev: s.policiesRev, revocations: s.revocations,
		revokedRev: s.revokedRev,
	}}
}

// Rev returns the revision of the last change, Index the raft index of the last applied entry, and Now the cluster time
// in ms.
func (v *View) Rev() uint64   { return v.s.rev }
func (v *View) Index() uint64 { return v.s.index }
func (v *View) Now() int64    { return v.s.now }

// Cluster is the cluster's id, "" before its first leader named it. Former lists the clusters and their members that
// it has taken the place of; see Continuation.
func (v *View) Cluster() string  { return v.s.cluster }
func (v *View) Former() []string { return v.s.former }

// Wall is when the last log entry was made, in Unix ms. It decides nothing but asOf.Is.
func (v *View) Wall() int64 { return v.s.wall }

// Totals returns how much all sessions hold, and how much they may hold.
func (v *View) Totals() (held, most Totals) { return v.s.held, v.s.most }

// Session returns the live session of a room, nil if it has none.
func (v *View) Session(room string) *Session {
	if v.only != nil && v.only.Room == room {
		return v.only
	}
	s, _ := v.s.rooms.get(room)
	return s
}

// Rooms calls f for the live sessions, sorted by room, until f returns false. It passes only rooms whose names start
// with prefix and are greater than after.
func (v *View) Rooms(prefix, after string, f func(*Session) bool) {
	v.s.rooms.scan(prefix, after, func(_ string, s *Session) bool { return f(s) })
}

// Node returns the registration of a node. ok is false if it has not registered.
func (v *View) Node(id string) (n NodeInfo, ok bool) {
	if r, ok := v.s.nodes.get(id); ok {
		return r.NodeInfo, true
	}
	return NodeInfo{}, false
}

// Nodes returns the registrations of all nodes, sorted by id.
func (v *View) Nodes() []NodeInfo {
	list := make([]NodeInfo, 0, v.s.nodes.len())
	v.s.nodes.scan("", "", func(_ string, n *node) bool {
		list = append(list, n.NodeInfo)
		return true
	})
	return list
}

// Replica reports whether a node must stay a non-voter. It means nothing for a voter.
func (v *View) Replica(node string) bool { return v.s.replicas.has(node) }

// BatchResults returns the stored results of a batch. ok is false if it was not applied, or its results are no longer
// kept. last is the number of the last applied batch.
func (v *View) BatchResults(node string, incarnation, seq uint64) (results []Result, last uint64, ok bool) {
	n, _ := v.s.nodes.get(node)
	if n == nil || n.Incarnation != incarnation {
		return nil, 0, false
	}
	results, ok = n.stored(seq)
	return results, n.last, ok
}

// LeaseRef names a lease: of a lock, or of a peer without a socket (Peer is set and Key is empty). With a key but
// without Fence it names the delay of a lock, which nobody can renew, but whose time left can be asked for.
type LeaseRef struct {
	Room    string     `cbor:"1,keyasint"`
	Session string     `cbor:"2,keyasint,omitempty"` // "" accepts the live one
	Store   string     `cbor:"3,keyasint,omitempty"`
	Key     string     `cbor:"4,keyasint,omitempty"`
	Fence   uint64     `cbor:"5,keyasint,omitempty"`
	Owner   lock.Owner `cbor:"6,keyasint"`
	Peer    string     `cbor:"7,keyasint,omitempty"`
}

// NodeInfo is the registration of a node.
type NodeInfo struct {
	ID          string
	Incarnation uint64
	Register
}

// Session is one session of a room, as of a View.
type Session struct {
	Room, ID     string
	Opener       string // address of the caller that opened it, "" if it is not known
	StartedAt    int64  // wall, Unix ms
	StartedRev   uint64
	Profile      string
	Limits       Limits
	Grace        int64 // ms
	Linger       int64 // ms
	Idle         int64 // ms; 0: started by a join, or lasting without an end
	Lasting      bool  // see lasting.go
	LastEventRev uint64
	salt         []byte // secret

	contents
}

// Counts are how much a session holds.
type Counts struct{ Peers, Stores, Keys, Bytes, Locks int }

// StoreInfo describes a store of a session.
type StoreInfo struct {
	Store       string
	Keys, Bytes int
}
