package fsm

import (
	"slices"

	"conclave/access"
)

// NoticeType says what has happened to a session.
type NoticeType string

// The types of notices, as receivers get them.
const (
	NoticeStarted NoticeType = "session.started"
	NoticeEmpty   NoticeType = "session.empty" // its last peer has left
	NoticeEnded   NoticeType = "session.ended"
	NoticeChanged NoticeType = "session.changed" // see notice_changed.go

	NoticeKeyEnded NoticeType = "key.ended" // see notice_keys.go
)

// AllNoticeTypes returns all types of notices.
func AllNoticeTypes() []NoticeType { return append([]NoticeType{NoticeKeyEnded}, WebhookEvents[:]...) }

// WebhookEvents are the types of notices about a whole session.
var WebhookEvents = [...]NoticeType{NoticeStarted, NoticeChanged, NoticeEmpty, NoticeEnded}

// NoticeTypes are those of a session's life, in the order in which one change can cause them. The numbers of notices are
// made from this list, so it never changes.
var NoticeTypes = [...]NoticeType{NoticeStarted, NoticeEmpty, NoticeEnded}

// noticeHead is what a notice counts besides its names, entries and users.
const noticeHead = 512

// Notice is what a receiver must be told of a session. It shares the session's entries, and copies none. Immutable.
type Notice struct {
	// Number is made of the revision and the type. So it grows from notice to notice, and is never used again.
	Number    uint64     `cbor:"1,keyasint"`
	Type      NoticeType `cbor:"2,keyasint"`
	At        int64      `cbor:"3,keyasint"` // wall, Unix ms
	Room      string     `cbor:"4,keyasint"`
	Session   string     `cbor:"5,keyasint"`
	StartedAt int64      `cbor:"6,keyasint"`
	Reason    string     `cbor:"7,keyasint,omitempty"`  // of the end
	Present   int        `cbor:"8,keyasint,omitempty"`  // peers that were still there
	StateLost bool       `cbor:"9,keyasint,omitempty"`  // entries and users were more than the outbox may hold
	KeptAt    int64      `cbor:"10,keyasint,omitempty"` // wall time of its delivery, if it is kept: see FateKept
	Restored  bool       `cbor:"11,keyasint,omitempty"` // the session has come from a backup or a recovery
	Holder    string     `cbor:"12,keyasint,omitempty"` // for whom it counts in a full outbox: see holderOf
	Tenant    string     `cbor:"13,keyasint,omitempty"` // likewise: see tenantOf
	Churn     uint64     `cbor:"14,keyasint,omitempty"` // that of the state, for NoticeKeyEnded: see contents.churn

	attendance attendance
	stores     []*store // sorted by name
	ended      []EndedKey
}

// Rev returns the revision of the change that the notice is about.
func (n *Notice) Rev() uint64 { return n.Number / uint64(len(NoticeTypes)) }

// Entries calls f for the entries, sorted by store and key, until f returns false.
func (n *Notice) Entries(f func(store string, e *Entry) bool) {
	more := true
	for _, st := range n.stores {
		st.entries.scan("", "", func(_ string, p packedEntry) bool {
			e := p.entry()
			// Skip bound entries if no peer is left: a session that ends with its last peer still holds that peer's.
			more = e.Bound != "" && n.Present == 0 || f(st.name, e)
			return more
		})
		if !more {
			return
		}
	}
}

// bytes returns what the notice counts towards the limits, unless it shares its state: see bytesAfter.
func (n *Notice) bytes() int { return n.headBytes() + n.stateBytes() }

func (n *Notice) headBytes() int {
	sum := noticeHead + len(n.Room)
	if n.Holder != "" {
		sum += noticeHead + 7*len(n.Holder) + 5*(len(n.Room)+len(n.Tenant)) // the indices of the outbox
	}
	if n.Type == NoticeKeyEnded {
		sum += 3*len(n.Holder) + len(n.Room) + 4*len(n.Session) // the indices of its series
	}
	for i := range n.ended {
		sum += n.ended[i].bytes()
	}
	return sum
}

func (n *Notice) stateBytes() int {
	sum := n.attendance.bytes
	for _, st := range n.stores {
		sum += st.bytes + entryHead*st.entries.len()
	}
	return sum
}

// tellWebhooks puts notices into the outboxes if the change has begun, emptied or ended a session. It is the last step
// of a change that has succeeded, so they are there from the same log entry on.
func (c *change) tellWebhooks(ses *Session) {
	var types []NoticeType
	var left []*Peer
	reason := ""
	for _, e := range c.events {
		switch {
		case e.Type == EventPeer && e.State == "left":
			left = append(left, e.Peer)
		case e.Type == EventSession && e.State == "started":
			types = append(types, NoticeStarted)
		case e.Type == EventSession:
			reason = e.Reason
		}
	}
	if left != nil && ses.peers.len() == 0 {
		types = append(types, NoticeEmpty)
	}
	if c.ended != nil {
		types = append(types, NoticeEnded)
	}
	if types == nil && left == nil {
		return
	}
	hooks := c.s.webhooksOf(c.room)
	if hooks == nil {
		return
	}
	attendance, holder, tenant := c.attend(ses, left), "", ""
	if types != nil && c.has(outboxesAreFair) {
		holder, tenant = c.holderOf(ses), c.tenantOf(ses)
	}
	for _, w := range hooks {
		for _, t := range types {
			if !slices.Contains(w.Settings.Events, t) {
				continue
			}
			n := c.newNotice(t, ses, holder, tenant)
			if t == NoticeEnded {
				n.Reason = reason
			}
			if t != NoticeStarted {
				n.attendance, n.stores = attendance, ses.storesNamed(w.Settings.Stores)
				c.touched += scanCost * ses.stores.len()
			}
			c.post(&w, n)
		}
		c.s.putWebhook(&w)
	}
	if c.ended == nil && slices.Contains(types, NoticeEmpty) {
		c.s.gen++ // the session goes on, and must copy what it shares with the notices before it changes that
	}
}

// noticeNumber returns Notice.Number. NoticeChanged and NoticeKeyEnded take the number of NoticeStarted, since no change
// causes two of these for one webhook.
func noticeNumber(rev uint64, t NoticeType) uint64 {
	return rev*uint64(len(NoticeTypes)) + uint64(max(0, slices.Index(NoticeTypes[:], t)))
}

// newNotice returns a notice without a state.
func (c *change) newNotice(t NoticeType, ses *Session, holder, tenant string) *Notice {
	return &Notice{
		Number: noticeNumber(c.rev, t), Type: t, At: c.wall,
		Room: c.room, Session: ses.ID, StartedAt: ses.StartedAt, Present: ses.peers.len(),
		Restored: ses.StartedRev <= c.s.restored, Holder: holder, Tenant: tenant,
	}
}

// webhooksOf returns copies of the webhooks that are for a room.
func (s *State) webhooksOf(room string) (hooks []Webhook) {
	s.webhooks.scan("", "", func(_ string, w *Webhook) bool {
		if access.Fits(w.Settings.Rooms, room) {
			hooks = append(hooks, *w)
		}
		return true
	})
	return hooks
}

// storesNamed returns those of the session's stores that have one of the names, or all if no name is given.
func (s *Session) storesNamed(names []string) (stores []*store) {
	s.stores.scan("", "", func(name string, st *store) bool {
		if len(names) == 0 || slices.Contains(names, name) {
			stores = append(stores, st)
		}
		return true
	})
	return stores
}
