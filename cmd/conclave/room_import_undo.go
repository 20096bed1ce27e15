package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"conclave/client"
	"conclave/client/wire"
)

// undoAttempts bounds how often an undo starts again because somebody else has written one of its keys.
const undoAttempts = 10

// isFinal reports whether a repeat of the import would be refused too.
func isFinal(refusal *wire.Error) bool {
	return refusal.Code == wire.Forbidden || refusal.Code == wire.LimitExceeded || refusal.Code == wire.BadRequest
}

// takeBack undoes the steps that have run before a refusal that check could not foresee, such as one by the rules of a
// user's role. If that fails, it saves the former entries. It returns what it has done, as the end of a message.
func (f *roomFile) takeBack(ctx context.Context, h *client.HTTP, room *client.RoomInfo, p *importPlan) string {
	var err error
	for range undoAttempts {
		err = f.undo(ctx, h, room, p)
		if !errors.Is(err, client.ErrConflict) {
			break
		}
	}
	if err == nil {
		return "; the import has undone its changes to the entries"
	}
	failed := fmt.Sprintf("; the import has written %d keys and deleted %d, and could not undo all of that (%v)",
		p.written, p.deleted, err)
	path, err := saveEntries(p.present)
	if err != nil {
		return fmt.Sprintf("%s, nor save the former entries: %v", failed, err)
	}
	return failed + "; a backend restores the former entries with: conclave room import " + shellWords(room.Room, path, "--prune")
}

// undo restores the keys that are still as the import has left them. In reverse order, it frees space first too.
func (f *roomFile) undo(ctx context.Context, h *client.HTTP, room *client.RoomInfo, p *importPlan) error {
	current, err := allEntries(ctx, h, room)
	if err != nil {
		return err
	}
	var back importPlan
	since := lastWrite(current, p.present)
	for _, step := range slices.Backward(p.steps) {
		if step.rev == 0 {
			continue
		}
		for _, name := range slices.Backward(step.names) {
			store, key := name.store, name.key
			now, exists := current[store][key]
			prunedOrExpired := !exists && (f.Stores[store][key] == nil || f.TTLMs[store][key] != 0)
			if now.Rev != step.rev && !prunedOrExpired {
				continue
			}
			op := client.Op{Do: "delete", Store: store, Key: key, If: &wire.If{Rev: &now.Rev}}
			if old, existed := p.present[store][key]; existed {
				op.Do, op.Value, op.TTLMs = "put", old.Value, timeLeft(&old, since)
				if old.BoundTo != "" {
					op.Bind, _ = json.Marshal(old.BoundTo) // a string
				}
			}
			back.add(op)
		}
	}
	return back.run(ctx, h, room)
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

// saveEntries writes a file like that of `room export`, which only its owner can read.
func saveEntries(stores map[string]map[string]client.Entry) (path string, _ error) {
	file := roomFile{Stores: map[string]map[string]json.RawMessage{}, TTLMs: map[string]map[string]int64{}}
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
	if err != nil {
		return "", err
	}
	return out.Name(), errors.Join(file.write(out), out.Close())
}
