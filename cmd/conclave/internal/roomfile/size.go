package roomfile

import (
	"context"
	"encoding/json"

	"conclave/client"
	"conclave/client/wire"
	"conclave/fsm"
)

// roomSize is what a room's limits count of its entries.
type roomSize struct {
	stores, keys, keysPerStore, valueBytes, bytes int

	hasOtherStore bool // than the default one
}

func newRoomSize(stores map[string]map[string]json.RawMessage) roomSize {
	s := roomSize{stores: len(stores)}
	for store, entries := range stores {
		s.hasOtherStore = s.hasOtherStore || store != fsm.DefaultStore && len(entries) > 0
		s.keys, s.keysPerStore = s.keys+len(entries), max(s.keysPerStore, len(entries))
		for key, value := range entries {
			size := len(compactJSON(value))
			s.valueBytes, s.bytes = max(s.valueBytes, size), s.bytes+len(key)+size
		}
	}
	return s
}

func (s roomSize) exceeds(limits wire.Limits) *wire.Error {
	large, keys := wire.Limits(fsm.LargeLimits()), s.keys
	if HasBackendLimits(limits) && (limits != limitsIfLasting(large) || s.exceeds(large) != nil) {
		keys = fsm.BackendKeys // the profile large itself allows more, in many stores
	}
	if limits.Stores == 1 && s.hasOtherStore { // the only store is the default one, even if that is empty
		s.stores = max(s.stores, 2)
	}
	for _, l := range []struct {
		name         string
		actual, most int
	}{
		{"stores", s.stores, limits.Stores},
		{"keys_per_store", s.keysPerStore, limits.KeysPerStore},
		{"session_keys", s.keys, keys},
		{"value_bytes", s.valueBytes, limits.ValueBytes},
		{"session_bytes", s.bytes, limits.SessionBytes},
	} {
		if l.actual > l.most {
			return wire.Errorf(wire.LimitExceeded, "over the limit %s: %d is more than %d", l.name, l.actual, l.most).
				With("limit", l.name).With("max", l.most).With("actual", l.actual)
		}
	}
	return nil
}

// fits reports whether a profile holds the entries, with or without what a backend gets in a persistent room.
func (s roomSize) fits(profile fsm.Limits, asBackend bool) bool {
	if asBackend {
		return s.exceeds(limitsIfLasting(wire.Limits(profile))) == nil
	}
	return s.exceeds(wire.Limits(profile)) == nil
}

// limitsIfLasting returns the most that a backend may get by making a room persistent.
func limitsIfLasting(l wire.Limits) wire.Limits {
	if fsm.Limits(l) == fsm.StandardLimits() || fsm.Limits(l) == fsm.LargeLimits() {
		l.KeysPerStore, l.SessionBytes, l.Locks = fsm.BackendKeys, fsm.BackendBytes, fsm.BackendLocks
	}
	return l
}

// HasBackendLimits relies on the fact that no profile allows so many keys.
func HasBackendLimits(l wire.Limits) bool { return l.KeysPerStore == fsm.BackendKeys }

// checkFit refuses entries beyond the quotas or the limits.
func (f *filler) checkFit(ctx context.Context, query client.FitQuery) error {
	query.Keys, query.Bytes = f.size.keys, f.size.bytes
	limits, err := f.h.Fit(ctx, f.Room, query)
	if err != nil {
		return err
	}
	if refusal := f.size.exceeds(*limits); refusal != nil && query.GrowingKeys > 0 { // a room may always shrink
		return refusal
	}
	return nil
}
