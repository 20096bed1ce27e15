package main

import (
	"context"
	"errors"

	"conclave/client"
	"conclave/client/wire"
)

// check refuses a plan before its first step, because the servers would refuse only the step that is at fault. after is
// the room's size at the end, and lasting says that the room will be persistent.
func (p *importPlan) check(ctx context.Context, h *client.HTTP, room *client.RoomInfo, after roomSize, lasting bool) error {
	limits, err := h.Fit(ctx, room.Room, client.FitQuery{
		Keys: after.keys, Bytes: after.bytes, GrowingKeys: p.growing.Keys, GrowingBytes: p.growing.Bytes, Lasting: lasting,
	})
	switch {
	case errors.Is(err, client.ErrNotFound): // a node before 0.8.0 lacks the route
		limits = &room.Limits
	case err != nil:
		if refusal, ok := errors.AsType[*wire.Error](err); ok && refusal.Details["reason"] == "policy" {
			refusal.Message += "; an operator can raise its limits with conclave policy set"
		}
		return err
	}
	if err := after.check(*limits); err != nil && p.growing.Keys > 0 { // a room may always shrink
		return err
	}
	if room.Counts.Locks == 0 {
		return nil
	}
	changes := map[entryName]bool{}
	for _, step := range p.steps {
		for _, name := range step.names {
			changes[name] = true
		}
	}
	for l, err := range h.AllLocks(ctx, room.Room) {
		if err != nil {
			return err
		}
		if len(l.Holders) > 0 && changes[entryName{l.Store, l.Key}] {
			return wire.Errorf(wire.Locked, "%q in %q: the key is locked; see conclave locks %s",
				l.Key, l.Store, shellWords(room.Room)).With("store", l.Store).With("key", l.Key).
				With("owner", l.Holders[0].Owner).With("fence", l.Holders[0].Fence)
		}
	}
	return nil
}
