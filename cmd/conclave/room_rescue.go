package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"conclave/client"
)

// rescue saves entries that a failed command has removed from a room, in a file that only its owner can read. It returns
// the way back, as the end of a message.
func rescue(room *client.RoomInfo, stores map[string]map[string]client.Entry, flags ...string) string {
	if len(stores) == 0 {
		return ""
	}
	file := roomFile{
		Profile: room.Profile, Lasting: room.Lasting, SilenceMs: room.SilenceMs,
		Stores: map[string]map[string]json.RawMessage{}, TTLMs: map[string]map[string]int64{},
	}
	since := lastWrite(stores)
	for store, entries := range stores {
		for key, e := range entries {
			if e.BoundTo != "" {
				continue
			}
			setIn(file.Stores, store, key, e.Value)
			if ms := timeLeft(&e, since); ms != nil {
				setIn(file.TTLMs, store, key, *ms)
			}
		}
	}
	out, err := os.CreateTemp("", "conclave-room-*.json")
	if err == nil {
		err = errors.Join(file.write(out), out.Close())
	}
	if err != nil {
		return fmt.Sprintf("; the former entries could not be saved: %v", err)
	}
	args := append([]string{room.Room, out.Name()}, flags...)
	return "; a backend brings back the former entries with: conclave room import " + shellWords(args...)
}

// lastWrite stands in for the servers' clock. Unlike this machine's, it is never ahead, so no TTL gets shorter.
func lastWrite(lists ...map[string]map[string]client.Entry) time.Time {
	last := ""
	for _, stores := range lists {
		for _, entries := range stores {
			for _, e := range entries {
				last = max(last, e.At)
			}
		}
	}
	at, _ := time.Parse(time.RFC3339, last) // without entries, there is no TTL either
	return at
}

// timeLeft returns the rest of an entry's TTL in ms, or nil if it has none.
func timeLeft(e *client.Entry, since time.Time) *int64 {
	expires, err := time.Parse(time.RFC3339, e.ExpiresAt)
	if err != nil {
		return nil
	}
	return new(min(max(1, expires.Sub(since).Milliseconds()), maxTTLMs))
}
