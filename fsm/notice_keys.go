package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"conclave/access"
)

// A webhook can watch keys. Each value of such a key causes one NoticeKeyEnded when it ends, with the state just before
// that revision: the transaction that starts the next poll deletes the votes of the last one.

// MaxWebhookWatch is how many keys and prefixes a webhook may watch.
const MaxWebhookWatch = 16

// endedKeyHead is what an EndedKey counts besides its names.
const endedKeyHead = 64

// EndedKey is a watched key whose value has ended.
type EndedKey struct {
	Store  string `cbor:"1,keyasint"`
	Key    string `cbor:"2,keyasint"`
	Reason string `cbor:"3,keyasint"` // changed, session, or that of an EventDelete
}

func (k *EndedKey) bytes() int { return endedKeyHead + len(k.Store) + len(k.Key) }

// EndedKeys returns the keys of a NoticeKeyEnded, sorted. The caller must not change them.
func (n *Notice) EndedKeys() []EndedKey { return n.ended }

func (s *WebhookSettings) watchesIn(room string) bool {
	return len(s.Watch) > 0 && access.Fits(s.Rooms, room)
}

func (s *WebhookSettings) watches(store, key string) bool {
	return slices.ContainsFunc(s.Watch, func(pattern string) bool { return access.Fits(pattern, key) }) &&
		(len(s.Stores) == 0 || slices.Contains(s.Stores, store))
}

// keepBefore makes sure that change.before stays as it is, if a webhook may need it. cmd is nil for a timer. A single
// operation on another key is spared the copies, so votes cost no more because their poll is watched.
func (c *change) keepBefore(cmd *Command) {
	if c.ses == nil || c.s.webhooks.len() == 0 {
		return
	}
	var only *Operation
	if cmd != nil && cmd.Kind == CommandTxn && cmd.Txn.Single && !cmd.Txn.Then[0].Kind.editsMany() {
		only = &cmd.Txn.Then[0]
	}
	c.s.webhooks.scan("", "", func(_ string, w *Webhook) bool {
		needed := w.Settings.watchesIn(c.room) && (only == nil || w.Settings.watches(only.Store, only.Key))
		if needed {
			c.s.gen++
		}
		return !needed
	})
}

// tellEndedKeys posts a notice to each webhook that watches a value which this change has ended.
func (c *change) tellEndedKeys(ses *Session) {
	if c.before == nil {
		return
	}
	var hooks []*Webhook
	c.s.webhooks.scan("", "", func(_ string, w *Webhook) bool {
		if w.Settings.watchesIn(c.room) {
			hooks = append(hooks, w)
		}
		return true
	})
	for _, hook := range hooks {
		ended := c.endedKeys(&hook.Settings)
		if ended == nil {
			continue
		}
		w, n := *hook, c.newNotice(NoticeKeyEnded, c.before, c.authorOf(ended), c.tenantOf(ses))
		n.ended, n.attendance, n.stores = ended, c.before.attendance, c.before.storesNamed(w.Settings.Stores)
		n.Churn = c.before.churn
		c.touched += scanCost * (2*len(ended) + c.before.stores.len())
		c.post(&w, n)
		c.s.putWebhook(&w)
	}
}

// endedKeys returns the watched keys that had a value before this change, and have lost it. The first event of a key
// gives the reason.
func (c *change) endedKeys(set *WebhookSettings) []EndedKey {
	found := map[packedEntry]EndedKey{}
	note := func(store, key, reason string) {
		if old := c.before.packed(store, key); old.exists() {
			found[old] = cmp.Or(found[old], EndedKey{strings.Clone(store), strings.Clone(key), reason})
		}
	}
	for _, e := range c.events {
		store, key, reason := e.Store, e.Key, e.Reason
		switch {
		case e.Event == lazyPut:
			put, in := e.put.entry.peek()
			store, key, reason = in, put.Key, "changed"
		case e.Type == EventPut:
			reason = "changed"
		case e.Type != EventDelete:
			continue
		}
		if c.touched += len(set.Watch); set.watches(store, key) {
			note(store, key, reason)
		}
	}
	if c.ended != nil {
		c.before.watchedKeys(set, func(store, key string) { note(store, key, "session") })
	}
	if len(found) == 0 {
		return nil
	}
	return slices.SortedFunc(maps.Values(found), func(a, b EndedKey) int {
		return cmp.Or(strings.Compare(a.Store, b.Store), strings.Compare(a.Key, b.Key))
	})
}

// watchedKeys calls f for the keys that a webhook watches, once for each pattern that matches.
func (s *Session) watchedKeys(set *WebhookSettings, f func(store, key string)) {
	for _, st := range s.storesNamed(set.Stores) {
		for _, pattern := range set.Watch {
			st.entries.scan(strings.TrimSuffix(pattern, "*"), "", func(key string, _ packedEntry) bool {
				matches := access.Fits(pattern, key)
				if matches {
					f(st.name, key)
				}
				return matches
			})
		}
	}
}

// watch checks the form of the watched keys. NoticeKeyEnded and NoticeChanged share a number, and both can fall on the
// last revision of a session.
func (f *form) watch(s *WebhookSettings) {
	f.check("watch", len(s.Watch) <= MaxWebhookWatch && (len(s.Watch) > 0) == slices.Contains(s.Events, NoticeKeyEnded))
	f.check("events", len(s.Watch) == 0 || !slices.Contains(s.Events, NoticeChanged))
	for _, pattern := range s.Watch {
		f.name("watch", pattern, MaxKeyBytes+1)
		f.check("watch", !strings.Contains(strings.TrimSuffix(pattern, "*"), "*"))
	}
}

// endedKey reads a key of the notice before it. Each has a record of its own, because there may be very many.
func (r *recordReader) endedKey(data []byte) error {
	var k EndedKey
	if err := decMode.Unmarshal(data, &k); err != nil {
		return err
	}
	n := r.hooks.notice
	if n == nil {
		return errOrder
	}
	n.ended = append(n.ended, k)
	return nil
}
