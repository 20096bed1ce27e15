package main

import (
	"context"
	"errors"
	"strings"
)

// keptValues returns the data of a topic's kept messages as a JSON array.
func (m *membership) keptValues(topic string) string {
	var values []string
	for _, e := range m.mirror.Messages(topic) {
		values = append(values, string(e.Data))
	}
	return "[" + strings.Join(values, ",") + "]"
}

// deleteMessage deletes the first kept message that has the call's value.
func (m *membership) deleteMessage(ctx context.Context, c call) error {
	for _, e := range m.mirror.Messages(c.Topic) {
		if string(e.Data) == c.Value {
			_, err := m.DeleteMessage(ctx, c.Topic, e.ID)
			return err
		}
	}
	return errors.New("no kept message has this value")
}
