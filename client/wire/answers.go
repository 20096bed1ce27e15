package wire

import "encoding/json"

// The answers to requests, over HTTP and over a WebSocket. A member that is marked HTTP or socket is absent in
// the other.

// ServerInfo describes a server (GET /v1).
type ServerInfo struct {
	V        int      `json:"v"`
	Version  string   `json:"version"`
	Node     string   `json:"node"`
	Features []string `json:"features"`
	Cluster  string   `json:"cluster,omitempty"` // "" until the node is in one
	// Former are the clusters from which this one was restored or recovered.
	Former []string `json:"former,omitempty"`
}

// Ready says whether a node is ready for clients, and if not, why.
type Ready struct {
	Ready   bool     `json:"ready"`
	Reasons []string `json:"reasons"`
}

// Room is the live session of a room.
type Room struct {
	Room      string     `json:"room"`
	Session   string     `json:"session"`
	StartedAt string     `json:"started_at"`
	Rev       uint64     `json:"rev"`
	Profile   string     `json:"profile"`
	Limits    Limits     `json:"limits"`
	GraceMs   int64      `json:"grace_ms"`
	LingerMs  int64      `json:"linger_ms"`
	IdleMs    int64      `json:"idle_timeout_ms,omitempty"`
	Counts    RoomCounts `json:"counts"`
	EndsAt    string     `json:"ends_at,omitempty"` // of an empty room, unless somebody uses it
	LastingRoom
}

// LastingRoom describes a session that does not end with its last peer. It is zero for other sessions.
type LastingRoom struct {
	Lasting     bool   `json:"lasting,omitempty"`
	SilenceMs   int64  `json:"silence_ms,omitempty"`   // it ends after so long without use; 0: never
	SilentSince string `json:"silent_since,omitempty"` // "" while it has a peer or a lock
}

// RoomCounts are the numbers of peers, stores, keys, bytes and locks of a session.
type RoomCounts struct {
	Peers  int `json:"peers"`
	Stores int `json:"stores"`
	Keys   int `json:"keys"`
	Bytes  int `json:"bytes"`
	Locks  int `json:"locks"`
}

// RoomSummary is a room in a list.
type RoomSummary struct {
	Room      string `json:"room"`
	Session   string `json:"session"`
	StartedAt string `json:"started_at"`
	Peers     int    `json:"peers"`
	// With ?sort=: the bytes of its keys and values, and its revisions of the last minute.
	Bytes  *int `json:"bytes,omitempty"`
	Writes *int `json:"writes,omitempty"`
	LastingRoom
}

// Rooms is a page of the rooms with a live session, sorted by name. Next, here and in the other lists, is the
// parameter "after" of the next page. It is "" on the last page.
type Rooms struct {
	Rooms []RoomSummary `json:"rooms"`
	Next  string        `json:"next,omitempty"`
	Total *int          `json:"total,omitempty"` // with ?offset= or ?contains=: the rooms of all pages
}

// Policy is the policy of the rooms that fit a pattern. Rev is the revision at which it was set.
type Policy struct {
	Rooms  string          `json:"rooms"`
	Rev    uint64          `json:"rev"`
	Policy json.RawMessage `json:"policy"`
	Used   *Totals         `json:"used,omitempty"` // what its rooms hold, if it has limits
}

// Policies are all policies that are set, sorted by their patterns.
type Policies struct {
	Policies []Policy `json:"policies"`
}

// PolicyTest says whether somebody may do something. Line is the line of the policy that allows it, Reason says why
// not, or that only some values are allowed.
type PolicyTest struct {
	Allowed bool   `json:"allowed"`
	Line    string `json:"line,omitempty"`
	Reason  string `json:"reason,omitempty"`
}

// StoreInfo is a store in a list.
type StoreInfo struct {
	Store string `json:"store"`
	Keys  int    `json:"keys"`
	Bytes int    `json:"bytes"`
}

// Stores are the stores of a session.
type Stores struct {
	Stores []StoreInfo `json:"stores"`
}

// Entries is a page of a store, sorted by key.
type Entries struct {
	Store   string  `json:"store,omitempty"` // HTTP
	Rev     uint64  `json:"rev"`
	Entries []Entry `json:"entries"`
	Next    string  `json:"next,omitempty"`
}

// Got answers get. Entry is null if the key is absent.
type Got struct {
	Entry *Entry `json:"entry"`
	Rev   uint64 `json:"rev"`
}

// Written answers put.
type Written struct {
	Version uint64 `json:"version"`
	Rev     uint64 `json:"rev"`
}

// Computed answers the verbs that compute a value. If the value stayed the same, so did Version and Rev. Value is nil
// if the first answer was lost, and the entry was changed before the request was repeated. From rules 5 on, the sum of
// an add is always there.
type Computed struct {
	Value   json.RawMessage `json:"value"`
	Version uint64          `json:"version"`
	Rev     uint64          `json:"rev"`
}

// Deleted answers delete.
type Deleted struct {
	Existed bool   `json:"existed"`
	Rev     uint64 `json:"rev"`
}

// Done answers requests that return only the revision.
type Done struct {
	Rev uint64 `json:"rev"`
}

// Grant answers acquire. ExpiresInMs is absent for a lease without a TTL.
type Grant struct {
	Fence       uint64 `json:"fence"`
	Owner       string `json:"owner,omitempty"`  // HTTP; a secret
	Holder      string `json:"holder,omitempty"` // HTTP; the owner as everybody sees it
	TTLMs       int64  `json:"ttl_ms,omitempty"` // HTTP
	ExpiresInMs *int64 `json:"expires_in_ms,omitempty"`
}

// Waiting comes before the answer of an acquire that has to wait. Position 1 is the next in line.
type Waiting struct {
	Position int `json:"position"`
}

// Renewed answers a renewal, of a lease or of a peer without a socket.
type Renewed struct {
	ExpiresInMs *int64 `json:"expires_in_ms,omitempty"`
}

// Valid answers whether a fence is that of a current grant. If not, Reason says how the grant ended, if that
// is known: released, expired or broken.
type Valid struct {
	Valid  bool   `json:"valid"`
	Reason string `json:"reason,omitempty"`
	Rev    uint64 `json:"rev,omitempty"` // socket
}

// Locks is a page of locks, sorted by <store>/<key>.
type Locks struct {
	Locks []Lock `json:"locks"`
	Next  string `json:"next,omitempty"`
	Rev   uint64 `json:"rev,omitempty"` // socket
}

// Peers is a page of peers, sorted by id.
type Peers struct {
	Peers []Peer `json:"peers"`
	Next  string `json:"next,omitempty"`
	Rev   uint64 `json:"rev,omitempty"` // socket
}

// Joined answers a join without a socket.
type Joined struct {
	Peer      string `json:"peer"`
	ResumeKey string `json:"resume_key"`
	Session   string `json:"session"`
	TTLMs     int64  `json:"ttl_ms"`
	Rev       uint64 `json:"rev"`
}

// Pong answers ping.
type Pong struct {
	Rev uint64 `json:"rev"`
	Now string `json:"now"`
}
