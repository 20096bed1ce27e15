package client

import (
	"context"
	"slices"

	"conclave/client/wire"
)

// LastMessages is KeptMessages, but a snapshot has only the last n messages of each topic, from 1 to 10,000. It may have
// more if another watch of the Room asks for more. Mirror.LoadOlder and Room.Messages read the rest.
func LastMessages(n int, topics ...string) Filter {
	f := KeptMessages(topics...)
	f.KeptLast = n
	return f
}

// Before selects the last kept messages that precede the one with this id, or with "end" the newest. To read the
// previous page, pass the Next of this one.
func Before(id string) ListOption { return listFunc(func(q *query) { q.Before = id }) }

// Messages reads a page of the kept messages of a topic, the oldest first: the newest ones, or those Before an id.
func (r *Room) Messages(ctx context.Context, topic string, opts ...ListOption) (*MessagesPage, error) {
	page, q := new(MessagesPage), newQuery("messages", opts)
	q.Topic = topic
	if err := r.read(ctx, q, page); err != nil {
		return nil, err
	}
	r.saw(page.Rev)
	return page, nil
}

// keptLast returns the kept_last that serves all filters, 0 if one of them wants all messages.
func keptLast(filters []Filter) (last int) {
	for _, f := range filters {
		if f.Kept && f.KeptLast <= 0 {
			return 0
		}
		last = max(last, f.KeptLast)
	}
	return last
}

// older says where the next page of a topic's older messages ends.
type older struct {
	before  string
	loading int             // how many calls wait for that page
	deleted map[string]bool // the ids of the messages that were deleted while they wait
}

// noteCuts notes which topics of a snapshot the servers may have cut. The caller holds mu.
func (m *Mirror) noteCuts() {
	m.older = map[string]*older{}
	last := keptLast(m.filters)
	for topic, list := range m.kept {
		if last > 0 && len(list) >= last {
			m.older[topic] = &older{before: list[0].ID}
		}
	}
}

// HasOlder reports whether the servers may keep older messages of a topic than Messages returns, because of a
// LastMessages filter.
func (m *Mirror) HasOlder(topic string) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.older[topic] != nil
}

// LoadOlder adds up to n older messages, at most 1,000, to the start of Messages(topic). It does not call the functions
// of OnChange, and they must not call it. When the Mirror starts anew, it has only the last messages again.
func (m *Mirror) LoadOlder(ctx context.Context, topic string, n int) error {
	for {
		m.mu.Lock()
		o := m.older[topic]
		if o == nil {
			m.mu.Unlock()
			return nil
		}
		// A response is not ordered with the events, so it may have a message whose deletion has already arrived.
		if o.loading++; o.deleted == nil {
			o.deleted = map[string]bool{}
		}
		m.mu.Unlock()
		page, err := m.readPage(ctx, topic, Before(o.before), Limit(min(n, 1000)))
		if added := m.addPage(topic, o, page); added || err != nil {
			return err
		}
	}
}

// addPage ends a wait for a page, which is nil after an error. It drops the page if the list has been replaced or
// extended meanwhile.
func (m *Mirror) addPage(topic string, o *older, page *wire.Messages) (added bool) {
	m.turn.Lock()
	defer m.turn.Unlock()
	m.mu.Lock()
	defer m.mu.Unlock()
	deleted := o.deleted
	if o.loading--; o.loading == 0 {
		o.deleted = nil
	}
	if page == nil || m.older[topic] != o {
		return false
	}
	m.kept[topic] = append(slices.DeleteFunc(page.Messages, func(e Event) bool { return deleted[e.ID] }), m.kept[topic]...)
	if delete(m.older, topic); page.Next != "" {
		m.older[topic] = &older{before: page.Next}
	}
	close(m.changed)
	m.changed = make(chan struct{})
	return true
}
