package wire

// RefusedWrites are the writes to a room that the nodes have refused in the last day, oldest first.
type RefusedWrites struct {
	Refusals []RefusedWrite `json:"refusals"`
	Missing  []string       `json:"missing"` // members that sent no list
}

// RefusedWrite is a refused request, with all its repetitions at one node. It never has a value.
type RefusedWrite struct {
	At      string `json:"at"` // of the last time
	Count   int    `json:"count"`
	Node    string `json:"node"`
	Session string `json:"session,omitempty"`
	User    string `json:"user,omitempty"`
	Peer    string `json:"peer,omitempty"`
	Name    string `json:"name,omitempty"` // of the peer
	Role    string `json:"role,omitempty"`
	Do      string `json:"do"`
	Store   string `json:"store,omitempty"`
	Key     string `json:"key,omitempty"`
	Topic   string `json:"topic,omitempty"`
	Code    string `json:"code"`
	Message string `json:"message"`
	Why     string `json:"why,omitempty"` // of forbidden: the line of the policy that decided, or that there is none
}

// Sessions are the sessions that a search has found: live ones first, then those that have ended, the newest first.
type Sessions struct {
	Sessions []SessionRecord `json:"sessions"`
	More     bool            `json:"more,omitempty"` // the limit has cut the list
}

// SessionRecord is what a node remembers of a session. A live one has no EndedAt, and none of the fields after it.
type SessionRecord struct {
	Room      string `json:"room"`
	Session   string `json:"session"`
	StartedAt string `json:"started_at"`
	Present   bool   `json:"present,omitempty"` // the user who was searched for is in it now

	EndedAt   string           `json:"ended_at,omitempty"`
	Reason    string           `json:"reason,omitempty"`   // empty, idle or ended
	EndedBy   string           `json:"ended_by,omitempty"` // the user or peer whose request has ended it
	UserCount int              `json:"user_count,omitempty"`
	Users     []Visit          `json:"users,omitempty"` // only if one room was asked for
	MoreUsers bool             `json:"more_users,omitempty"`
	Webhooks  []ResultDelivery `json:"webhooks,omitempty"`
}

// ResultDelivery says what has become of a session's session.ended at one webhook.
type ResultDelivery struct {
	Webhook string         `json:"webhook"`
	State   string         `json:"state"` // waiting, delivered, gone, expired or dropped
	Last    *WebhookAnswer `json:"last,omitempty"`
}
