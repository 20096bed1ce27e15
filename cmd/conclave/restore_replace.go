package main

import (
	"context"
	"errors"
	"fmt"

	"conclave/client"
	"conclave/client/wire"
	"conclave/fsm"
)

// checkReplacement refuses to replace a live room with a session that could not be opened and filled.
func checkReplacement(ctx context.Context, h *client.HTTP, s *fsm.Session) error {
	size := sizeOfSession(s)
	limits, err := h.Fit(ctx, s.Room, client.FitQuery{
		Keys: size.keys, Bytes: size.bytes, GrowingKeys: size.keys, GrowingBytes: size.bytes,
		Lasting: s.Lasting, Reopen: s.Profile,
	})
	switch {
	case errors.Is(err, client.ErrNotFound): // a node before 0.8.0 lacks the route, and a backend's limits
		limits = new(wire.Limits(s.Limits))
	case err != nil:
		return withNote(err, fmt.Sprintf("; %s was not replaced", s.Room))
	}
	if refusal := size.exceeds(*limits); refusal != nil {
		return withNote(refusal, fmt.Sprintf("; %s was not replaced. Its limits are lower than they were: "+
			"check the profile in its policy, and that the cluster's upgrade is finished", s.Room))
	}
	return nil
}

// sizeOfSession counts the entries that a restore writes.
func sizeOfSession(s *fsm.Session) (size roomSize) {
	for _, store := range s.Stores() {
		keys := 0
		s.Entries(store.Store, "", "", func(e *fsm.Entry) bool {
			if e.Bound == "" {
				keys++
				size.bytes += len(e.Key) + len(e.Value)
				size.valueBytes = max(size.valueBytes, len(e.Value))
			}
			return true
		})
		size.hasOtherStore = size.hasOtherStore || store.Store != fsm.DefaultStore && keys > 0
		size.stores += min(keys, 1)
		size.keys, size.keysPerStore = size.keys+keys, max(size.keysPerStore, keys)
	}
	return size
}

// replaceRoom ends a live session, and calls fill. If that fails, it saves the entries that the session had.
func replaceRoom(ctx context.Context, h *client.HTTP, live *client.RoomInfo, fill func() error) error {
	former, err := allEntries(ctx, h, live)
	if err != nil {
		return err
	}
	err = h.EndRoom(ctx, live.Room, client.InSession(live.Session))
	if err == nil {
		err = fill()
	} else if !client.MayHaveApplied(err) {
		return err
	}
	if err != nil {
		return withNote(err, "; its former session may have ended"+rescue(live, former, "--prune"))
	}
	return nil
}
