package client

import (
	"slices"
	"strings"

	"conclave/client/wire"
)

// Filter selects what a Watch or a Mirror gets. An empty Filter selects everything. With several
// filters it gets what at least one of them selects. The start and the end of the session always
// come.
type Filter = wire.Filter

// Keys selects keys of the store "default": their entries, and the locks on them. A pattern is a
// key, or the beginning of keys followed by *, such as "poll/*". An empty list is refused: it never
// means all keys.
func Keys(patterns ...string) Filter { return Filter{Keys: append([]string{}, patterns...)} }

// KeysIn is Keys for another store. Without a pattern it selects all keys of the store.
func KeysIn(store string, patterns ...string) Filter {
	return Filter{Store: store, Keys: patterns}
}

// Types selects events by their types: EventPut, EventDelete, EventLock, EventPeer, EventMessage.
func Types(types ...string) Filter { return Filter{Types: types} }

// Messages selects messages by their topics, which are patterns like those of Keys. Without a topic
// it selects all messages.
func Messages(topics ...string) Filter {
	return Filter{Types: []string{EventMessage}, Topics: topics}
}

// checkFilters refuses empty lists, as the servers do. An app that watches what a user has chosen would get everything
// if the user has chosen nothing.
func checkFilters(filters []Filter) error {
	for _, f := range filters {
		for _, list := range [][]string{f.Keys, f.Types, f.Topics} {
			if list != nil && len(list) == 0 {
				return wire.Errorf(wire.BadRequest, "a filter has an empty list; leave the list out to watch all")
			}
		}
	}
	return nil
}

// The connection of a Room delivers the events of all its watches once. So each Watch picks its
// own, by the same rules as the servers.

// passes reports whether an event passes any of the filters; without filters, all do. The start and
// end of the session pass every filter, because everything else depends on them.
func passes(filters []Filter, e *wire.Event) bool {
	if e.Type == EventMessageDeleted {
		return keeps(filters, e.Topic)
	}
	if e.Type == EventSession || len(filters) == 0 {
		return true
	}
	for i := range filters {
		if lets(&filters[i], e) {
			return true
		}
	}
	return false
}

// passing returns the events that pass the filters, in their order.
func passing(filters []Filter, events []Event) []Event {
	var kept []Event
	for i := range events {
		if passes(filters, &events[i]) {
			kept = append(kept, events[i])
		}
	}
	return kept
}

// passingMessages returns the ephemeral messages that pass the filters, in their order.
func passingMessages(filters []Filter, messages []EphemeralMessage) []EphemeralMessage {
	var kept []EphemeralMessage
	for i := range messages {
		if passes(filters, &Event{Type: EventMessage, Topic: messages[i].Topic}) {
			kept = append(kept, messages[i])
		}
	}
	return kept
}

// lets reports whether one filter lets an event through. Keys select entries and locks, and Topics
// select messages, unless Types says otherwise.
func lets(f *Filter, e *wire.Event) bool {
	keyed := e.Type == EventPut || e.Type == EventDelete || e.Type == EventLock
	message := e.Type == EventMessage
	switch {
	case len(f.Types) > 0:
		if !slices.Contains(f.Types, e.Type) {
			return false
		}
	case len(f.Keys) > 0 || len(f.Topics) > 0 || f.Store != "":
		if !(keyed && (len(f.Keys) > 0 || f.Store != "")) && !(message && len(f.Topics) > 0) {
			return false
		}
	}
	switch {
	case keyed:
		store := f.Store
		if store == "" && len(f.Keys) > 0 {
			store = "default"
		}
		return (store == "" || store == storeName(e.Store)) && matches(f.Keys, e.Key)
	case message:
		return matches(f.Topics, e.Topic)
	}
	return true
}

// matches reports whether a name fits one of the patterns. Without patterns, every name fits.
func matches(patterns []string, name string) bool {
	if len(patterns) == 0 {
		return true
	}
	for _, p := range patterns {
		if prefix, open := strings.CutSuffix(p, "*"); p == name || open && strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// only returns the part of a snapshot that the filters let through.
func only(filters []Filter, s *wire.Snapshot) *wire.Snapshot {
	part := &wire.Snapshot{Session: s.Session}
	for store, entries := range s.Stores {
		var kept []wire.Entry
		for i := range entries {
			if passes(filters, &wire.Event{Type: EventPut, Store: store, Key: entries[i].Key}) {
				kept = append(kept, entries[i])
			}
		}
		if kept != nil {
			if part.Stores == nil {
				part.Stores = map[string][]wire.Entry{}
			}
			part.Stores[store] = kept
		}
	}
	for i := range s.Locks {
		if passes(filters, &wire.Event{Type: EventLock, Store: s.Locks[i].Store, Key: s.Locks[i].Key}) {
			part.Locks = append(part.Locks, s.Locks[i])
		}
	}
	for i := range s.Messages {
		if keeps(filters, s.Messages[i].Topic) {
			part.Messages = append(part.Messages, s.Messages[i])
		}
	}
	if passes(filters, &wire.Event{Type: EventPeer}) {
		part.Peers = s.Peers
	}
	return part
}
