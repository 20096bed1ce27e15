package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// Limits of webhooks.
const (
	MaxWebhooks      = 100
	MaxWebhookURL    = 2048 // bytes
	MaxWebhookStores = 100
	MinOutboxBytes   = 64 << 10
	MaxReportNotices = 10_000

	// The bounds of WebhookSettings.MaxBody, and what 0 stands for. A body without the state always fits.
	MinWebhookBody     = 4 << 10
	MaxWebhookBody     = 4 << 20
	DefaultWebhookBody = 256 << 10

	statusTooLarge = 413

	maxDeletedWebhooks = 1000 // names that are remembered

	defaultOutboxBytes = 64 << 20
	outboxShare        = 16 // before outboxMayTakeQuarter, the default was at most a sixteenth of the cluster's bytes
)

// WebhookAction is what a WebhookChange does.
type WebhookAction uint8

// The actions. All but WebhookReport are those of operators.
const (
	WebhookSet       WebhookAction = 1 // Settings; what waits stays
	WebhookDelete    WebhookAction = 2 // with all that waits
	WebhookStart     WebhookAction = 3 // ends a pause, and has all that waits tried now
	WebhookPause     WebhookAction = 4
	WebhookRedeliver WebhookAction = 5 // like WebhookStart, but refused in a pause
	WebhookReport    WebhookAction = 6 // the leader says how deliveries have ended: Report
)

// WebhookChange is the content of CommandWebhook.
type WebhookChange struct {
	Do       WebhookAction    `cbor:"1,keyasint"`
	Name     string           `cbor:"2,keyasint"`
	Settings *WebhookSettings `cbor:"3,keyasint,omitempty"`
	Report   *Report          `cbor:"4,keyasint,omitempty"`
	// IfRev is the revision that the webhook must have for WebhookSet. With 0, it must not exist.
	IfRev *uint64 `cbor:"5,keyasint,omitempty"`
}

// WebhookSettings say what a receiver is told, and where. Immutable.
type WebhookSettings struct {
	Rooms     string       `cbor:"1,keyasint"` // a room, or a prefix and *
	URL       string       `cbor:"2,keyasint"` // may hold a token
	Key       string       `cbor:"3,keyasint"` // the id of the key that signs, never its secret
	Events    []NoticeType `cbor:"4,keyasint"`
	Stores    []string     `cbor:"5,keyasint,omitempty"` // whose entries are sent; none: all
	MaxBytes  int          `cbor:"6,keyasint,omitempty"` // of the outbox; 0: see View.OutboxLimit
	AllowHTTP bool         `cbor:"7,keyasint,omitempty"`
	MaxBody   int          `cbor:"8,keyasint,omitempty"` // of a request: see BodyLimit
	Watch     []string     `cbor:"9,keyasint,omitempty"` // keys, or prefixes and *, for NoticeKeyEnded
}

// BodyLimit returns how many bytes a request to the receiver may have. The receiver fetches a larger state.
func (s *WebhookSettings) BodyLimit() int { return cmp.Or(s.MaxBody, DefaultWebhookBody) }

// Fate is what has become of a notice.
type Fate uint8

// The fates.
const (
	FateWaits     Fate = 0
	FateDelivered Fate = 1
	FateKept      Fate = 2 // delivered without the state, which the receiver may still get
	FateGone      Fate = 3 // the receiver does not want it
	FateExpired   Fate = 4 // it has waited, or was kept, for long enough
)

// Report tells the fate of notices. One that is no longer in the outbox is skipped, so a report may be repeated.
type Report struct {
	Fate    Fate     `cbor:"1,keyasint,omitempty"`
	Numbers []uint64 `cbor:"2,keyasint,omitempty"`
	Last    *Attempt `cbor:"3,keyasint,omitempty"`
}

// Attempt is how one request to a receiver has ended.
type Attempt struct {
	At     int64  `cbor:"1,keyasint,omitempty"` // wall, Unix ms; 0: there was none
	Status int    `cbor:"2,keyasint,omitempty"` // of HTTP; 0 without an answer
	Error  string `cbor:"3,keyasint,omitempty"` // why there was no answer; never has the URL
}

// OK reports whether the receiver has taken what it was sent.
func (a *Attempt) OK() bool { return a.Status >= 200 && a.Status < 300 }

// Deliveries counts what has become of the notices of a webhook.
type Deliveries struct {
	Delivered uint64 `cbor:"1,keyasint,omitempty"`
	Full      uint64 `cbor:"2,keyasint,omitempty"` // dropped to free space for newer ones
	TooLarge  uint64 `cbor:"3,keyasint,omitempty"` // their state was dropped, because it alone was above the limit
	Expired   uint64 `cbor:"4,keyasint,omitempty"`
	Gone      uint64 `cbor:"5,keyasint,omitempty"`
	DroppedAt int64  `cbor:"6,keyasint,omitempty"` // wall time of the last drop of any kind, Unix ms
	Evicted   uint64 `cbor:"7,keyasint,omitempty"` // delivered, but their state was dropped early to free space
}

// Webhook is a receiver with its outbox. It is immutable: a change makes a new one.
type Webhook struct {
	Name     string          `cbor:"1,keyasint"`
	Settings WebhookSettings `cbor:"2,keyasint"`
	Rev      uint64          `cbor:"3,keyasint"`           // of the last change by an operator
	Paused   bool            `cbor:"4,keyasint,omitempty"` // notices are collected, but not sent
	Counts   Deliveries      `cbor:"5,keyasint"`
	Last     Attempt         `cbor:"6,keyasint"`
	// BodyRefusedAt is when the receiver last answered 413 under these settings, in Unix ms; 0 if it never did.
	BodyRefusedAt int64 `cbor:"7,keyasint,omitempty"`

	outbox outbox
}

// Webhooks returns all webhooks, sorted by name.
func (v *View) Webhooks() (all []*Webhook) {
	v.s.webhooks.scan("", "", func(_ string, w *Webhook) bool {
		all = append(all, w)
		return true
	})
	return all
}

// Webhook returns the webhook of a name, nil if there is none.
func (v *View) Webhook(name string) *Webhook {
	w, _ := v.s.webhooks.get(name)
	return w
}

// WebhookDeleted reports whether an operator has deleted the webhook of a name, and has not set it again.
func (v *View) WebhookDeleted(name string) bool { return slices.Contains(v.s.deletedWebhooks, name) }

// noteDeleted records whether a name is that of a deleted webhook, so that no node creates it again from a file.
func (c *change) noteDeleted(name string, deleted bool) {
	if !c.has(webhookDeletionsLast) {
		return
	}
	names := slices.DeleteFunc(slices.Clone(c.s.deletedWebhooks), func(other string) bool { return other == name })
	if deleted {
		names = append(names, name)
	}
	c.s.deletedWebhooks = names[max(0, len(names)-maxDeletedWebhooks):]
}

// SameWebhooks reports whether no webhook or outbox has changed between two views.
func (v *View) SameWebhooks(other *View) bool { return v.s.webhooks.m == other.s.webhooks.m }

// OutboxLimit returns how many bytes a webhook may keep.
func (v *View) OutboxLimit(w *Webhook) int { return v.s.outboxLimit(w) }

func (s *State) outboxLimit(w *Webhook) int {
	byDefault := defaultOutboxBytes
	if s.most.Bytes > 0 && !s.has(outboxMayTakeQuarter) {
		byDefault = max(MinOutboxBytes, min(byDefault, s.most.Bytes/outboxShare))
	}
	return min(cmp.Or(w.Settings.MaxBytes, byDefault), s.allOutboxesLimit())
}

// changeWebhook applies CommandWebhook. A report takes no revision: no client can see it.
func (c *change) changeWebhook(x *WebhookChange) *Refusal {
	w := Webhook{Name: x.Name}
	switch old, ok := c.s.webhooks.get(x.Name); {
	case ok:
		w = *old
	case x.Do != WebhookSet:
		return NoWebhook()
	case c.s.webhooks.len() >= MaxWebhooks:
		return overLimit("webhooks", MaxWebhooks, c.s.webhooks.len()+1)
	}
	if x.Do == WebhookSet && len(x.Settings.Watch) > 0 && !c.has(keysCanEnd) {
		return badRequest("watch", "watch: is not known to the rules of this cluster")
	}
	if x.IfRev != nil && !c.has(webhooksHaveConditions) {
		return badRequest("If-Match", "If-Match: is not known to the rules of this cluster")
	}
	if x.IfRev != nil && *x.IfRev != w.Rev {
		return &Refusal{Code: CodeConflict, Message: "the webhook is not as expected", Details: Details{Rev: w.Rev}}
	}
	if x.Do == WebhookRedeliver && w.Paused {
		return refuse(CodeConflict, "the webhook is paused: start it")
	}
	switch x.Do {
	case WebhookDelete:
		c.s.countOutbox(w.outbox.outboxSize, outboxSize{})
		writable(&c.s.webhooks, c.s.gen).Delete(x.Name)
		c.noteDeleted(x.Name, true)
		c.changed = true
		return nil
	case WebhookReport:
		c.applyReport(&w, x.Report)
	case WebhookSet:
		w.Settings, w.BodyRefusedAt, w.Rev, c.changed = *x.Settings, 0, c.rev, true
		c.noteDeleted(x.Name, false)
	default:
		w.Paused, w.Rev, c.changed = x.Do == WebhookPause, c.rev, true
	}
	c.s.putWebhook(&w)
	return nil
}

// NoWebhook refuses a request about a webhook that is not set.
func NoWebhook() *Refusal { return refuse(CodeNotFound, "no webhook has this name") }

// putWebhook stores a webhook, and counts its outbox towards the cluster's totals.
func (s *State) putWebhook(w *Webhook) {
	var before outboxSize
	if old, ok := writable(&s.webhooks, s.gen).Set(w.Name, w); ok {
		before = old.outbox.outboxSize
	}
	s.countOutbox(before, w.outbox.outboxSize)
}

// webhook checks the form of CommandWebhook.
func (f *form) webhook(x *WebhookChange) {
	if !f.check("webhook", x != nil && x.Do >= WebhookSet && x.Do <= WebhookReport) {
		return
	}
	f.name("name", x.Name, MaxStoreBytes)
	f.check("webhook", (x.Settings != nil) == (x.Do == WebhookSet) && (x.Report != nil) == (x.Do == WebhookReport))
	f.check("webhook", x.IfRev == nil || x.Do == WebhookSet)
	if s := x.Settings; s != nil {
		f.name("rooms", s.Rooms, MaxKeyBytes+1)
		f.check("rooms", !strings.Contains(strings.TrimSuffix(s.Rooms, "*"), "*"))
		f.name("url", s.URL, MaxWebhookURL)
		f.name("key", s.Key, MaxKeyBytes)
		f.check("events", len(s.Events) > 0 && len(s.Events) <= len(WebhookEvents)) // two types exclude each other
		for _, t := range s.Events {
			f.check("events", slices.Contains(AllNoticeTypes(), t))
		}
		f.watch(s)
		f.check("stores", len(s.Stores) <= MaxWebhookStores)
		for _, name := range s.Stores {
			f.name("stores", name, MaxStoreBytes)
		}
		f.check("max_bytes", s.MaxBytes == 0 || s.MaxBytes >= MinOutboxBytes && s.MaxBytes < MaxTotal)
		f.check("max_body", s.MaxBody == 0 || s.MaxBody >= MinWebhookBody && s.MaxBody <= MaxWebhookBody)
	}
	if r := x.Report; r != nil {
		f.check("report", r.Fate <= FateExpired && len(r.Numbers) <= MaxReportNotices)
		if r.Last != nil {
			f.text("error", r.Last.Error)
		}
	}
}

// size returns an upper bound of the encoded size.
func (x *WebhookChange) size() int {
	n := heads[WebhookChange]() + len(x.Name)
	if s := x.Settings; s != nil {
		n += heads[WebhookSettings]() + len(s.Rooms) + len(s.URL) + len(s.Key) + listSize(s.Stores) + listSize(s.Watch)
		for _, t := range s.Events {
			n += itemHead + len(t)
		}
	}
	if r := x.Report; r != nil {
		n += heads[Report]() + 9*len(r.Numbers)
		if r.Last != nil {
			n += heads[Attempt]() + len(r.Last.Error)
		}
	}
	return n
}
