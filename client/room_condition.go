package client

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"

	"conclave/client/wire"
	"conclave/internal/jsontext"
)

const maxConditionKeys = 8 // as in a policy's while

// roomCondition is ServeOptions.When. The zero value holds in every room.
type roomCondition struct {
	keys   []string
	values []json.RawMessage // in the order of keys
}

// unmetKeys has a bit for each key of a roomCondition that has another value.
type unmetKeys uint8

func newRoomCondition(when map[string]any) (roomCondition, error) {
	c := roomCondition{keys: slices.Sorted(maps.Keys(when))}
	if len(when) > maxConditionKeys {
		return c, wire.Errorf(wire.BadRequest, "When can name at most %d keys, not %d", maxConditionKeys, len(when))
	}
	for _, key := range c.keys {
		if key == "" || strings.Contains(key, "*") {
			return c, wire.Errorf(wire.BadRequest, `When: %q must be a key, without a "*"`, key)
		}
		value, err := marshal(when[key])
		if err != nil || value[0] == '{' || value[0] == '[' {
			return c, wire.Errorf(wire.BadRequest, "When: the value of %q must be a string, a number, a bool or nil", key)
		}
		c.values = append(c.values, value)
	}
	return c, nil
}

// in compares the condition with all entries that a room has of its keys.
func (c roomCondition) in(entries []Entry) (unmet unmetKeys) {
	for _, key := range c.keys {
		unmet = c.after(unmet, key, nil)
	}
	for _, e := range entries {
		unmet = c.after(unmet, e.Key, e.Value)
	}
	return unmet
}

// after applies a key's new value, which is nil if the key is absent.
func (c roomCondition) after(unmet unmetKeys, key string, value json.RawMessage) unmetKeys {
	i := slices.Index(c.keys, key)
	if i < 0 {
		return unmet
	}
	if value == nil {
		value = json.RawMessage("null")
	}
	if jsontext.Equal(value, c.values[i]) {
		return unmet &^ (1 << i)
	}
	return unmet | 1<<i
}

// holdsNow reads the keys at one revision, because the watch may be behind.
func (c roomCondition) holdsNow(ctx context.Context, h *HTTP, room, session string) (bool, error) {
	if len(c.keys) == 0 {
		return true, nil
	}
	entries, err := h.readInSession(ctx, room, session, c.keys...)
	return err == nil && c.in(entries) == 0, err
}

// readInSession reads keys at one revision. An absent entry has no Key. Unlike Txn and Get, it ignores
// Config.LastingRooms, which would make the room persistent, or hide its end.
func (h *HTTP) readInSession(ctx context.Context, room, session string, keys ...string) ([]Entry, error) {
	var reads Txn
	for _, key := range keys {
		reads.Then = append(reads.Then, GetOp(key))
	}
	c := newCall(http.MethodPost, roomPath(room, "txn"), reads)
	c.onlyReads = true
	requestOptions{session: session}.set(c)
	read, err := answer[TxnResult](ctx, h, c)
	if err != nil {
		return nil, err
	}
	entries := make([]Entry, len(read.Results))
	for i, result := range read.Results {
		if err := json.Unmarshal(result.Entry, &entries[i]); err != nil {
			return nil, wire.Errorf(wire.Internal, "an entry is garbled: %v", err)
		}
	}
	return entries, nil
}
