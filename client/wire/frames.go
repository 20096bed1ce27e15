package wire

import "encoding/json"

// Hello is the first request of a socket.
type Hello struct {
	ID      uint64          `json:"id"`
	Do      string          `json:"do"`
	V       int             `json:"v"`
	Agent   string          `json:"agent,omitempty"`
	Client  string          `json:"client,omitempty"`
	Token   string          `json:"token,omitempty"`
	Name    string          `json:"name,omitempty"`
	Ref     string          `json:"ref,omitempty"`
	Data    json.RawMessage `json:"data,omitempty"`
	Observe bool            `json:"observe,omitempty"`
	Profile string          `json:"profile,omitempty"`
	Resume  *Resume         `json:"resume,omitempty"`
	Watch   []Filter        `json:"watch,omitempty"`
	Kept    bool            `json:"kept,omitempty"`

	KeptLast int `json:"kept_last,omitempty"` // the snapshot has only so many kept messages of each topic

	// Options that make the stream cheaper (docs/large-rooms.md, "Large rooms").
	Deltas     bool  `json:"deltas,omitempty"`
	IntervalMs int64 `json:"interval_ms,omitempty"`
	PeerCount  bool  `json:"peer_count,omitempty"`
	OwnLocks   bool  `json:"own_locks,omitempty"`

	Rights bool `json:"rights,omitempty"` // asks for Welcome.Rights
	Floors bool `json:"floors,omitempty"` // announces that writes acknowledge earlier responses

	// HeartbeatTimeoutMs is the silence after which the node counts the connection as broken. 0 leaves that to the node.
	HeartbeatTimeoutMs int64 `json:"heartbeat_timeout_ms,omitempty"`

	// Settings of the session, as in the PUT of a room.
	Lasting   bool   `json:"lasting,omitempty"`
	SilenceMs *int64 `json:"silence_ms,omitempty"`
	GraceMs   *int64 `json:"grace_ms,omitempty"`
	LingerMs  *int64 `json:"linger_ms,omitempty"`

	Keep json.RawMessage `json:"keep,omitempty"` // by topic: a number of messages, or an object with messages and bytes
}

// Resume names what an earlier connection had: the peer, and the revision that its stream had reached. An
// observer has only a stream. Without Rev only the peer is resumed.
type Resume struct {
	Session string  `json:"session"`
	Peer    string  `json:"peer,omitempty"`
	Key     string  `json:"key,omitempty"`
	Rev     *uint64 `json:"rev,omitempty"`
}

// Welcome answers hello. The peer and the stream are resumed independently of each other.
type Welcome struct {
	V             int      `json:"v"`
	Features      []string `json:"features"`
	Session       *string  `json:"session"` // null: the room has no live one
	Peer          string   `json:"peer,omitempty"`
	ResumeKey     string   `json:"resume_key,omitempty"`
	Rev           uint64   `json:"rev"`
	Now           string   `json:"now"`
	Node          string   `json:"node"`
	PeerResumed   bool     `json:"peer_resumed"`
	StreamResumed bool     `json:"stream_resumed"`
	Limits        *Limits  `json:"limits,omitempty"`   // of the session, if there is one
	GraceMs       *int64   `json:"grace_ms,omitempty"` // of the session, if there is one
	PingMs        int64    `json:"ping_ms"`
	Window        int      `json:"window"`
	Ignored       []string `json:"ignored,omitempty"` // members of the hello that the server does not know
	Options       []string `json:"options,omitempty"` // the options of the hello that are in force

	MaxWrites int `json:"max_writes,omitempty"` // of the request `writes`; 0 if the node does not have it

	Rights json.RawMessage `json:"rights,omitempty"` // the rules of the caller's role, if the hello has asked for them
}

// Frame is any frame that a server sends. The members that are set tell its kind. An answer has ID and one of
// OK, Error and Waiting. A page of a snapshot has Snapshot and More, and For if a request asked for it; the
// last page also has Rev. A bookmark has only Rev.
type Frame struct {
	ID        uint64          `json:"id,omitempty"`
	OK        json.RawMessage `json:"ok,omitempty"`
	Error     *Error          `json:"error,omitempty"`
	Waiting   *Waiting        `json:"waiting,omitempty"`
	Snapshot  *Snapshot       `json:"snapshot,omitempty"`
	For       uint64          `json:"for,omitempty"`
	More      *bool           `json:"more,omitempty"`
	Events    []Event         `json:"events,omitempty"`
	Ephemeral []Ephemeral     `json:"ephemeral,omitempty"`
	Tally     *Tally          `json:"tally,omitempty"`      // with For
	PeerCount json.RawMessage `json:"peer_count,omitempty"` // a number, or null without the right to see peers
	Rights    json.RawMessage `json:"rights,omitempty"`     // replaces Welcome.Rights
	Reset     string          `json:"reset,omitempty"`
	Rev       *uint64         `json:"rev,omitempty"`
}

// Tally counts the keys under a prefix by their values or their items.
type Tally struct {
	// Counts has the most frequent values: a string as itself, any other scalar as its JSON text. It is nil if the
	// counts are withheld.
	Counts map[string]int `json:"counts"`
	Other  *int           `json:"other,omitempty"` // the keys whose values are not in Counts
	Total  *int           `json:"total,omitempty"`
	Users  *int           `json:"users,omitempty"` // by item: how many different authors the keys have
	Rev    uint64         `json:"rev,omitempty"`   // at which the counts are exact
	// Withheld says why there are no counts: while, min_changes, min_users, forbidden or tally_bytes.
	Withheld string `json:"withheld,omitempty"`
}
