package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"conclave/client"
	"conclave/client/wire"
)

// undoAttempts bounds how often an undo starts again because somebody else has written one of its keys.
const undoAttempts = 10

// isFinal reports whether a repeat of the import would be refused too.
func isFinal(err error) bool {
	return errors.Is(err, client.ErrForbidden) || errors.Is(err, client.ErrLimitExceeded) ||
		errors.Is(err, client.ErrBadRequest)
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
	former := map[string]map[string]client.Entry{}
	for _, step := range p.ran {
		for _, name := range step.names {
			if e, existed := p.present[name.store][name.key]; existed {
				setIn(former, name.store, name.key, e)
			}
		}
	}
	return fmt.Sprintf("; the import has written %d keys and deleted %d, and could not undo all of that (%v)%s",
		p.written, p.deleted, err, rescue(room, former))
}

// undo restores the keys that are still as the import has left them. In reverse order, it frees space first too.
func (f *roomFile) undo(ctx context.Context, h *client.HTTP, room *client.RoomInfo, p *importPlan) error {
	current, err := allEntries(ctx, h, room)
	if err != nil {
		return err
	}
	var back importPlan
	since := lastWrite(current, p.present)
	for _, step := range slices.Backward(p.ran) {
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
