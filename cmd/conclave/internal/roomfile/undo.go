package roomfile

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"conclave/client"
)

// undoAttempts bounds how often an undo starts again because somebody else has written one of its keys.
const undoAttempts = 10

// isFinal reports whether a repeat of the import would be refused too.
func isFinal(err error) bool {
	return errors.Is(err, client.ErrForbidden) || errors.Is(err, client.ErrLimitExceeded) ||
		errors.Is(err, client.ErrBadRequest)
}

// takeBack undoes the steps that have run before a refusal that no check could foresee, such as one by the rules of a
// user's role. If that fails, it saves the former entries.
func (f *filler) takeBack(ctx context.Context, ran []*step, before entries) {
	for range undoAttempts {
		f.UndoErr = f.undo(ctx, ran, before)
		if !errors.Is(f.UndoErr, client.ErrConflict) {
			break
		}
	}
	f.Undone = f.UndoErr == nil
	if f.Undone {
		return
	}
	former := entries{}
	for _, c := range changesOf(ran) {
		if e, existed := before[c.Store][c.Key]; existed {
			setIn(former, c.Store, c.Key, e)
		}
	}
	f.rescue(f.Session, former)
}

// undo restores the keys that are still as the import has left them. In reverse order, it frees space first too.
func (f *filler) undo(ctx context.Context, ran []*step, before entries) error {
	current, err := f.allEntries(ctx)
	if err != nil {
		return err
	}
	var back []change
	since := lastWrite(current, before)
	for _, s := range slices.Backward(ran) {
		for _, c := range slices.Backward(s.changes) {
			now, exists := current[c.Store][c.Key]
			prunedOrExpired := !exists && (c.Value == nil || c.ttlMs != 0 && time.Since(s.sent) >= millis(c.ttlMs))
			if now.Rev != s.rev && !prunedOrExpired {
				continue
			}
			undo := change{Do: "delete", Store: c.Store, Key: c.Key, ifRev: new(now.Rev)}
			if old, existed := before[c.Store][c.Key]; existed {
				undo.Do, undo.Value, undo.ttlMs, undo.boundTo = "put", old.Value, timeLeft(&old, since), old.BoundTo
			}
			back = append(back, undo)
		}
	}
	return f.run(ctx, &plan{writes: divide(back)})
}

// rescue saves entries that a failed command has removed from a room, in a file that only its owner can read.
func (f *filler) rescue(room *client.RoomInfo, former entries) {
	if len(former) == 0 {
		return
	}
	file, since := New(room.Profile, room.Lasting, room.SilenceMs), lastWrite(former)
	for store, keys := range former {
		for key, e := range keys {
			if e.BoundTo == "" {
				file.Set(store, key, e.Value, timeLeft(&e, since))
			}
		}
	}
	out, err := os.CreateTemp("", "conclave-room-*.json")
	if err == nil {
		f.RescueFile, err = out.Name(), errors.Join(file.Write(out), out.Close())
	}
	f.RescueErr = err
}

// lastWrite stands in for the servers' clock. Unlike this machine's, it is never ahead, so no TTL gets shorter.
func lastWrite(lists ...entries) time.Time {
	last := ""
	for _, stores := range lists {
		for _, keys := range stores {
			for _, e := range keys {
				last = max(last, e.At)
			}
		}
	}
	at, _ := time.Parse(time.RFC3339, last) // without entries, there is no TTL either
	return at
}

// timeLeft returns the rest of an entry's TTL in ms, or 0 if it has none.
func timeLeft(e *client.Entry, since time.Time) int64 {
	expires, err := time.Parse(time.RFC3339, e.ExpiresAt)
	if err != nil {
		return 0
	}
	return min(max(1, expires.Sub(since).Milliseconds()), MaxTTLMs)
}
