package wire

import "encoding/json"

// History is a page of the recent puts and deletes of a room, or of all its events, oldest first.
type History struct {
	Events []Event `json:"events"`
	Whole  bool    `json:"whole"`          // the node has forgotten no event of this session
	Next   uint64  `json:"next,omitempty"` // there are more events before this revision
	// Forgotten is the newest revision whose events the node has forgotten. It is sent with ?all=true, unless Whole.
	Forgotten uint64 `json:"forgotten,omitempty"`
}

// Who says who holds a lock or waits for it. Only servers and operators that ask for it are told.
type Who struct {
	User    string `json:"user,omitempty"`
	Peer    string `json:"peer,omitempty"`
	Name    string `json:"name,omitempty"`    // of the peer
	Address string `json:"address,omitempty"` // of a caller without a token
}

// Top has those that cause the most load on all nodes together.
type Top struct {
	Tenants   []Load   `json:"tenants"` // named by their policies' patterns; "" is the rooms without a policy
	Rooms     []Load   `json:"rooms"`
	Users     []Load   `json:"users"`
	Addresses []Load   `json:"addresses"`
	Missing   []string `json:"missing"` // members that sent no figures
}

// Load is what a tenant, a room, a user or an address asks of the cluster.
type Load struct {
	Name    string `json:"name"`
	Key     string `json:"key,omitempty"` // of a user: the id of the key that signed its token
	Writes  int64  `json:"writes"`        // writes and messages of the last minute, refused ones too
	Bytes   int64  `json:"bytes"`         // about their size
	Sockets int64  `json:"sockets"`       // sockets and event streams that are open now
}

// Caller says who the sender of a request is (GET /v1/caller).
type Caller struct {
	Tokens    bool     `json:"tokens"` // the node checks tokens
	User      string   `json:"user,omitempty"`
	Role      string   `json:"role,omitempty"`
	ExpiresAt string   `json:"expires_at,omitempty"` // of the token, if the caller needs it
	May       []string `json:"may"`
	// Rooms are those that the token covers, as names and as prefixes followed by "*". Only those who may inspect are told.
	Rooms []string `json:"rooms,omitempty"`
	// NeedsPolicy means that users are refused in rooms without a policy. Only those who may inspect are told.
	NeedsPolicy bool `json:"needs_policy,omitempty"`
	// Profiles are those that the node knows, by their names. Only those who may inspect are told.
	Profiles map[string]Limits `json:"profiles,omitempty"`
}

// What a Caller may do at the port that it has asked, besides what a policy allows.
const (
	MayMonitor = "monitor" // read the status, the charts and the metrics
	MayInspect = "inspect" // see and do everything in the rooms of its token
	MayOperate = "operate" // manage members and policies
)

// Charts has the last hour of each node.
type Charts struct {
	Nodes   []NodeChart   `json:"nodes"`
	Missing []string      `json:"missing"` // members that sent no figures
	Limits  ClusterLimits `json:"limits"`
}

// NodeChart has the figures that a node has kept since its start, for at most an hour.
type NodeChart struct {
	Node           string  `json:"node"`
	Console        string  `json:"console,omitempty"` // the address of its console
	MaxSockets     int     `json:"max_sockets"`
	MaxMemoryBytes int64   `json:"max_memory_bytes,omitempty"`
	Points         []Point `json:"points"` // one a minute, oldest first; the last one is of now
}

// Point has the figures of a node for the time since the point before. What is 0 and absent is not known.
type Point struct {
	At          string  `json:"at"`
	WritesPerS  float64 `json:"writes_per_s"`           // commands that it has applied, from the clients of all nodes
	WriteP50Ms  float64 `json:"write_p50_ms,omitempty"` // how long the writes of its own clients took
	WriteP99Ms  float64 `json:"write_p99_ms,omitempty"`
	Sockets     int     `json:"sockets"` // sockets and event streams
	MemoryBytes int64   `json:"memory_bytes,omitempty"`
}

// PolicyCheck says what the text of a policy allows. If it has a Problem, only Warnings may be set besides.
type PolicyCheck struct {
	Problem  *PolicyRemark   `json:"problem,omitempty"`
	Warnings []PolicyRemark  `json:"warnings,omitempty"`
	Policy   json.RawMessage `json:"policy,omitempty"` // as it would be stored
	YAML     string          `json:"yaml,omitempty"`   // the same as YAML
	Rules    []PolicyRule    `json:"rules,omitempty"`
	Reached  []ReachedLimit  `json:"reached,omitempty"` // only if the request names the rooms
}

// ReachedLimit is one of a policy's limits that its rooms have reached already. Max is without the policy's reserve.
type ReachedLimit struct {
	Limit  string `json:"limit"`
	Max    int64  `json:"max"`
	Actual int64  `json:"actual"`
}

// PolicyRemark is about a line of the text, from 1. With the line 0 it is about the whole text.
type PolicyRemark struct {
	Line int    `json:"line"`
	Text string `json:"text"`
}

// PolicyRule is one thing that a role may do.
type PolicyRule struct {
	Role    string          `json:"role"`
	Actions []string        `json:"actions"` // several for write and all
	Allows  json.RawMessage `json:"allows"`  // true, a pattern or an object
	Path    string          `json:"path"`    // as PolicyTest.Line names it
	Line    int             `json:"line"`    // of the text
}
