package client

import (
	"context"
	"slices"

	"conclave/client/wire"
)

// EventMessageDeleted is the type of the event that removes a kept message. Topic and ID are set, and Reason is
// "deleted", or "dropped" if the message gave way to newer ones. Only a KeptMessages filter selects it.
const EventMessageDeleted = "message_deleted"

// MessagesPage is a page of the kept messages of a topic, the oldest first.
type MessagesPage = wire.Messages

// KeptMessages is Messages for topics that keep their last messages, by the room's policy or by Keep. The snapshot
// includes those in Snapshot.Messages, and events continue the list without a gap or a duplicate. Kept messages have an
// ID, and also come to their sender. Mirror.Messages maintains the list.
func KeptMessages(topics ...string) Filter {
	f := Messages(topics...)
	f.Kept = true
	return f
}

// Keep makes a topic, or each topic that matches a pattern, keep its last n messages for late joiners. It also applies
// to a session that is live already, and replaces what an earlier opener chose. The room's policy takes precedence.
func Keep(topic string, n int) OpenOption {
	return openFunc(func(o *opening) {
		if o.Keep == nil {
			o.Keep = map[string]int{}
		}
		o.Keep[topic] = n
	})
}

// DeleteMessageOp deletes a kept message, as Room.DeleteMessage does.
func DeleteMessageOp(topic, id string) Op { return Op{Do: "delete_message", Topic: topic, Message: id} }

// DeleteMessage deletes a kept message for everybody. It needs the right delete_message. A message that is gone
// already is no error.
func (r *Room) DeleteMessage(ctx context.Context, topic, id string) (*Deleted, error) {
	return asDeleted(r.write(ctx, operation{Op: DeleteMessageOp(topic, id)}, nil))
}

// DeleteMessage deletes a kept message, as Room.DeleteMessage does.
func (h *HTTP) DeleteMessage(ctx context.Context, room, topic, id string, opts ...RequestOption) (*Deleted, error) {
	change := &change{Op: DeleteMessageOp(topic, id), request: newRequestOptions(opts)}
	return asDeleted(h.writeAsTxn(ctx, room, change)) // its own route cannot open a room
}

// Messages reads a page of the kept messages of a topic. After and Before take the id of a message.
func (h *HTTP) Messages(ctx context.Context, room, topic string, opts ...ListOption) (*MessagesPage, error) {
	page, err := read[MessagesPage](ctx, h, roomPath(room, "messages", topic), newQuery("messages", opts))
	if h.isUnopened(room, err) {
		return new(MessagesPage), nil
	}
	return page, err
}

// Messages returns the kept messages of a topic, the oldest first. The Mirror needs a KeptMessages filter for it.
func (m *Mirror) Messages(topic string) []Event {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return slices.Clone(m.kept[topic])
}

// keep applies an event about a kept message.
func (m *Mirror) keep(e *Event) {
	list := m.kept[e.Topic]
	if o := m.older[e.Topic]; o != nil && o.deleted != nil && e.Type == EventMessageDeleted {
		o.deleted[e.ID] = true
	}
	if e.Type == EventMessage {
		m.kept[e.Topic] = append(list, *e)
	} else if len(list) > 0 && list[0].ID == e.ID { // the usual case: the oldest gives way
		list[0] = Event{}
		m.kept[e.Topic] = list[1:]
	} else {
		m.kept[e.Topic] = slices.DeleteFunc(list, func(other Event) bool { return other.ID == e.ID })
	}
	if len(m.kept[e.Topic]) == 0 {
		delete(m.kept, e.Topic)
	}
}

func asksForKept(filters []Filter) bool {
	return slices.ContainsFunc(filters, func(f Filter) bool { return f.Kept })
}

// keeps reports whether one of the filters asks for the kept messages of a topic.
func keeps(filters []Filter, topic string) bool {
	return slices.ContainsFunc(filters, func(f Filter) bool {
		return f.Kept && lets(&f, &Event{Type: EventMessage, Topic: topic})
	})
}

// withoutOwn removes the kept messages that a peer has sent without Echo, unless the filters ask for them. They come
// because another watch of the same connection has asked.
func withoutOwn(filters []Filter, events []Event, peer string) []Event {
	return slices.DeleteFunc(events, func(e Event) bool {
		own := e.Type == EventMessage && e.ID != "" && peer != "" && e.From != nil && e.From.Peer == peer
		return own && !e.Echo && !keeps(filters, e.Topic)
	})
}
