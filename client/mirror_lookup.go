package client

import (
	"errors"
	"fmt"
)

// ErrNotMirrored is the error of Mirror.Lookup for a key that the Mirror's filters do not select.
var ErrNotMirrored = errors.New("the filters of this mirror do not select the key")

// Lookup is Get for a Mirror with filters. It tells a key that does not exist (ErrNotFound) from one that the Mirror
// knows nothing about (ErrNotMirrored), which Room.Get can read.
func (m *Mirror) Lookup(key string, in ...StoreOption) (Entry, error) {
	store, err := storeOf(in)
	if err != nil {
		return Entry{}, err
	}
	if !passes(m.filters, &Event{Type: EventPut, Store: store, Key: key}) {
		return Entry{}, fmt.Errorf("key %q: %w", key, ErrNotMirrored)
	}
	entry, ok := m.Get(key, in...)
	if !ok {
		return Entry{}, fmt.Errorf("key %q: %w", key, ErrNotFound)
	}
	return entry, nil
}
