package wire

import (
	"fmt"
	"net/http"
	"strings"
)

// WebhookSettings say what a receiver is told, and where (docs/webhooks.md).
type WebhookSettings struct {
	URL       string   `json:"url"`
	Key       string   `json:"key"`              // the id of a key in the nodes' keys file
	Rooms     string   `json:"rooms,omitempty"`  // a room, or a prefix and *; default: *
	Events    []string `json:"events,omitempty"` // default: session.ended
	Stores    []string `json:"stores,omitempty"` // default: all
	MaxBytes  int      `json:"max_bytes,omitempty"`
	AllowHTTP bool     `json:"allow_http,omitempty"`
	MaxBody   int      `json:"max_body,omitempty"` // a larger result is sent with state_url; default: 256 KiB
	Watch     []string `json:"watch,omitempty"`    // for key.ended: keys, or prefixes and *
}

// Webhook is a receiver, and how delivery to it goes.
type Webhook struct {
	Name string `json:"name"`
	WebhookSettings
	Rev          uint64         `json:"rev"`
	Paused       bool           `json:"paused"`
	Waiting      int            `json:"waiting"`
	Failing      int            `json:"failing,omitempty"` // of those that wait: their last attempt has failed
	WaitingSince string         `json:"waiting_since,omitempty"`
	Bytes        int            `json:"bytes"`
	LimitBytes   int            `json:"limit_bytes"`
	Delivered    uint64         `json:"delivered"`
	Dropped      Dropped        `json:"dropped"`
	Last         *WebhookAnswer `json:"last,omitempty"`
	Next         []Delivery     `json:"next,omitempty"`    // the oldest that wait, if one webhook was asked for
	Warning      string         `json:"warning,omitempty"` // about settings that are probably not what was meant
}

// Webhooks lists all webhooks.
type Webhooks struct {
	Webhooks []Webhook `json:"webhooks"`
}

// Dropped counts what a receiver has not got, by the reason.
type Dropped struct {
	Full     uint64 `json:"full"`
	TooLarge uint64 `json:"too_large"`
	Expired  uint64 `json:"expired"`
	Gone     uint64 `json:"gone"`
	Evicted  uint64 `json:"evicted,omitempty"` // delivered, but their state_url stopped working early
	At       string `json:"at,omitempty"`      // of the last one
}

// WebhookAnswer is how a request to a receiver has ended.
type WebhookAnswer struct {
	At     string `json:"at"`
	OK     bool   `json:"ok"`
	Status int    `json:"status,omitempty"`
	Error  string `json:"error,omitempty"` // why there is no status
}

// String describes the answer for people.
func (a WebhookAnswer) String() string {
	switch {
	case a.Status == 0:
		return a.Error
	case a.Status/100 == 3:
		return fmt.Sprintf("%d, a redirect, which is not followed: set the final URL", a.Status)
	}
	return strings.TrimSpace(fmt.Sprint(a.Status, " ", http.StatusText(a.Status)))
}

// Delivery is something that waits for a receiver.
type Delivery struct {
	ID      string `json:"id"`
	Type    string `json:"type"`
	Room    string `json:"room"`
	Session string `json:"session"`
	At      string `json:"at"`

	// The failed attempts of the present leader, and how the last one has ended.
	Attempts int            `json:"attempts,omitempty"`
	Last     *WebhookAnswer `json:"last,omitempty"`
}

// WebhookProblem says what is wrong with a webhook, and what to do.
type WebhookProblem struct {
	Name    string `json:"name"`
	Problem string `json:"problem"`
}

// WebhookEvent is the body that a receiver gets.
type WebhookEvent struct {
	Type      string        `json:"type"` // session.started, session.changed, session.empty, session.ended, key.ended
	Timestamp string        `json:"timestamp"`
	Test      bool          `json:"test,omitempty"` // it is an example
	Data      SessionResult `json:"data"`
}

// SessionResult is a session as a webhook tells of it. For session.started it has no peers, users and stores.
type SessionResult struct {
	Room      string `json:"room"`
	Session   string `json:"session"`
	Rev       uint64 `json:"rev"`
	StartedAt string `json:"started_at"`
	EndedAt   string `json:"ended_at,omitempty"`
	Reason    string `json:"reason,omitempty"` // of the end: empty, idle, ended
	// Restored says that the session has come from a backup or a recovery. An earlier result of it may be newer.
	Restored bool `json:"restored,omitempty"`

	Peers     int                         `json:"peers,omitempty"`
	Users     []Visit                     `json:"users,omitzero"`
	MoreUsers bool                        `json:"more_users,omitempty"` // than are listed
	Stores    map[string]map[string]Entry `json:"stores,omitzero"`      // by store and key
	// Ended has the watched keys of a key.ended. Stores is then the state just before Rev.
	Ended []EndedKey `json:"ended,omitempty"`

	// Without Users and Stores, one of these is set.
	StateURL  string `json:"state_url,omitempty"`  // has the whole event
	StateLost bool   `json:"state_lost,omitempty"` // they were more than the webhook may keep
}

// EndedKey is a watched key whose value has ended.
type EndedKey struct {
	Store  string `json:"store"`
	Key    string `json:"key"`
	Reason string `json:"reason"` // expired, deleted, changed, replaced, unbound, session
}

// Visit is the time from a user's first join to the last leave.
type Visit struct {
	User    string `json:"user"`
	Name    string `json:"name,omitempty"`
	FirstAt string `json:"first_at"`
	LastAt  string `json:"last_at"`
}
