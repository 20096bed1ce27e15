package fsm

import (
	"slices"

	"conclave/access"
)

// A lasting session may not end for months, so a webhook can ask for its state whenever that has changed. A write only
// notes which webhooks are behind. A timer then posts the state as it is by then.

const (
	// changedAfter is how long the first of several changes waits for the others, in ms.
	changedAfter = 1_000
	// changedEvery is the least time between two notices of NoticeChanged for one session, in ms.
	changedEvery = 60_000
)

// untold says which webhooks have not been told of the last changes of a session.
type untold struct {
	Webhooks []string `cbor:"1,keyasint,omitempty"` // their names, sorted; never changed in place
	// Next is the cluster time at which they are told. If there are none, it is the earliest time for the next notice.
	Next int64 `cbor:"2,keyasint,omitempty"`

	// Dropped names the webhooks whose full outboxes have dropped the last notice. Like Webhooks, it is sorted and
	// never changed in place. They get the notice again at the cluster time RepostAt. Backoff is the longest delay
	// between attempts, in ms: see notice_repost.go.
	Dropped  []string `cbor:"3,keyasint,omitempty"`
	RepostAt int64    `cbor:"4,keyasint,omitempty"`
	Backoff  int64    `cbor:"5,keyasint,omitempty"`
}

// pending reports whether a webhook is still to be told.
func (u *untold) pending() bool { return len(u.Webhooks)+len(u.Dropped) > 0 }

// due returns the cluster time at which the next webhook is told.
func (u *untold) due() int64 {
	if len(u.Webhooks) > 0 {
		return u.Next
	}
	return max(u.Next, u.RepostAt)
}

// noteChanges notes the webhooks that want to know what this change has done to entries. If the session has ended,
// those that would not get its last state otherwise are told at once.
func (c *change) noteChanges(ses *Session) {
	names := ses.untold.Webhooks
	c.s.webhooks.scan("", "", func(name string, w *Webhook) bool {
		if at, noted := slices.BinarySearch(names, name); !noted && w.wantsChangesOf(c.room) && c.writesTo(w.Settings.Stores) {
			names = slices.Insert(slices.Clone(names), at, name)
		}
		return true
	})
	switch {
	case c.ended != nil:
		c.postChanged(ses, slices.Concat(names, without(ses.untold.Dropped, names)), nil)
	case len(names) > len(ses.untold.Webhooks):
		first := len(ses.untold.Webhooks) == 0
		ses.untold.Webhooks = names
		if first {
			ses.untold.Next = max(ses.untold.Next, c.s.now+changedAfter)
			c.deadline(changedDeadline(ses))
		}
	}
}

func (w *Webhook) wantsChangesOf(room string) bool {
	return slices.Contains(w.Settings.Events, NoticeChanged) && access.Fits(w.Settings.Rooms, room)
}

// writesTo reports whether this change has put or deleted an entry in one of the stores, or in any if none is named.
func (c *change) writesTo(stores []string) bool {
	last := ""
	for _, e := range c.events {
		store := e.Store
		if e.Event == lazyPut {
			_, store = e.put.entry.peek()
		}
		if e.Type != EventPut && e.Type != EventDelete || store == last {
			continue
		}
		if last = store; len(stores) == 0 || slices.Contains(stores, store) {
			return true
		}
		c.touched += len(stores)
	}
	return false
}

// tellChanged handles ControlTellChanged. It takes a revision, which makes the number of its notices unique.
func (c *change) tellChanged() {
	switch s := c.ses; {
	case !s.untold.pending():
	case s.untold.due() > c.s.now:
		c.deadline(changedDeadline(s))
	default:
		s = c.write()
		names, reposts := s.untold.take(c.s.now)
		c.changed = true
		c.postChanged(s, names, reposts)
		if s.untold.pending() {
			c.deadline(changedDeadline(s))
		}
		c.s.gen++ // the session goes on, and must copy what it shares with the notices before it changes that
	}
}

// postChanged posts the state of a session to the named webhooks, in place of an older one that still waits. Those in
// reposts get it only if their outboxes have room.
func (c *change) postChanged(ses *Session, names, reposts []string) {
	for i, name := range slices.Concat(names, reposts) {
		hook, ok := c.s.webhooks.get(name)
		if !ok || !hook.wantsChangesOf(c.room) || c.ended != nil && slices.Contains(hook.Settings.Events, NoticeEnded) {
			continue
		}
		w := *hook
		if older, ok := w.outbox.changeOf.get(ses.ID); ok {
			w.outbox.remove(c.s.gen, &w.outbox.waiting, older.Number)
		}
		n := c.newNotice(NoticeChanged, ses, c.holderOf(ses), c.tenantOf(ses))
		n.attendance, n.stores = c.attend(ses, nil), ses.storesNamed(w.Settings.Stores)
		switch {
		case i < len(names):
			c.post(&w, n)
		case c.makeRoom(&w, n):
			ses.untold.Next = c.s.now + changedEvery
			c.post(&w, n)
		default:
			c.repostLater(name, n)
		}
		c.s.putWebhook(&w)
	}
}

func changedDeadline(s *Session) Deadline {
	return Deadline{At: s.untold.due(), Timer: Control{Kind: ControlTellChanged}}
}

// indexChanged keeps the indices of the notices of NoticeChanged, when one is added to the outbox or removed.
func (o *outbox) indexChanged(gen uint64, n *Notice, added bool) {
	key := "w" + requestKey(n.Number)
	if n.KeptAt != 0 {
		key = "k" + requestKey(n.Number)
	}
	switch {
	case !added:
		writable(&o.changes, gen).Delete(key)
		if n.KeptAt == 0 {
			writable(&o.changeOf, gen).Delete(n.Session)
		}
	case n.KeptAt == 0:
		writable(&o.changeOf, gen).Set(n.Session, n)
		fallthrough
	default:
		writable(&o.changes, gen).Set(key, n)
	}
}

// changedVictim returns what a full outbox drops first as long as it has notices of NoticeChanged, and nil otherwise.
// Those go before any other notice that waits. Only states that have been delivered already are worth less.
func (o *outbox) changedVictim() *Notice {
	if o.changes.len() == 0 {
		return nil
	}
	_, n, _ := o.changes.m.Min()
	if n.KeptAt == 0 && o.kept.len() > 0 {
		_, n, _ = o.kept.m.Min()
	}
	return n
}
