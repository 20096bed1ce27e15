package main

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"conclave/client"
)

// streamOptions returns the options and filters for a call of join.
func streamOptions(c call) (client.StreamOptions, client.Filter) {
	o := client.StreamOptions{
		Deltas: true, Interval: time.Duration(c.IntervalMs) * time.Millisecond, PeerCount: c.PeerCount,
	}
	if c.Keys != nil {
		return o, client.Keys(c.Keys...)
	}
	return o, client.Filter{Kept: true, KeptLast: c.KeptLast}
}

// readAnyKey reads a key from the local copy, or from the servers if the copy does not have such keys.
func (m *membership) readAnyKey(ctx context.Context, c call, ok fields) error {
	if _, err := m.mirror.Lookup(c.Key, client.InStore(c.Store)); !errors.Is(err, client.ErrNotMirrored) {
		m.read(ok, "value", c.Store, c.Key)
		return nil
	}
	e, err := m.Get(ctx, c.Key, client.InStore(c.Store))
	if err == nil {
		ok["value"] = string(e.Value)
	}
	return err
}

// tally sends a notification for each result of a tally, until the room ends.
func (h *handle) tally(ctx context.Context, room *membership, c call) error {
	start := room.Tally
	if c.By == "item" {
		start = room.TallyItems
	}
	t, err := start(ctx, c.Prefix)
	if err != nil {
		return err
	}
	go func() {
		for {
			result, err := t.Next(context.Background())
			if err != nil {
				return
			}
			counts, _ := json.Marshal(result.Counts) // a map of numbers always has an encoding
			h.notify("tally", fields{"prefix": c.Prefix, "value": string(counts), "users": result.Users})
		}
	}()
	return nil
}
