package roomfile

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"conclave/client"
	"conclave/client/wire"
)

// A merge keeps an entry's TTL and its binding to a peer, so a plan has a put for each key that has either. But an app
// can add one between the plan and the merge, and no node has a merge that would clear it. The file's value would then
// expire with the app's TTL. So each merge is checked afterwards.

// eventsLimit bounds the wait for events that have already happened.
const eventsLimit = time.Minute

// clearInherited writes those entries of a step again that have inherited a TTL or a binding, also if they have expired
// by now. It leaves alone what an app has written or deleted since.
func (f *filler) clearInherited(ctx context.Context, s *step) error {
	changed := map[entryName]*change{}
	for store, merged := range s.merged() {
		after, last := merged[0].after, merged[0].Key
		for _, c := range merged {
			after, last = min(after, c.after), max(last, c.Key)
		}
		current, err := f.entriesIn(ctx, store, after, last)
		if err != nil {
			return err
		}
		for _, c := range merged {
			e, exists := current[c.Key]
			if e.Rev == s.rev && (e.ExpiresAt != "" || e.BoundTo != "") {
				err = f.rewrite(ctx, c, s.rev)
			}
			switch {
			case !exists || errors.Is(err, client.ErrConflict):
				changed[entryName{store, c.Key}], err = c, nil
			case err != nil:
				return err
			}
		}
	}
	for _, c := range f.expiredAfter(ctx, s.rev, changed) {
		if err := f.rewrite(ctx, c, 0); err != nil && !errors.Is(err, client.ErrConflict) {
			return err
		}
	}
	return nil
}

// merged returns the entries that a step sets through merges, by store.
func (s *step) merged() map[string][]*change {
	stores := map[string][]*change{}
	for i := range s.changes {
		if c := &s.changes[i]; c.Do == "" && c.Value != nil {
			stores[c.Store] = append(stores[c.Store], c)
		}
	}
	return stores
}

// expiredAfter takes keys that have changed after a revision. It returns those whose first change was the end of a TTL
// or of a binding, and not an app's write. If it cannot read these events, it notes the keys as unconfirmed.
func (f *filler) expiredAfter(ctx context.Context, rev uint64, changed map[entryName]*change) (expired []*change) {
	ctx, cancel := context.WithTimeout(ctx, eventsLimit)
	defer cancel()
	events := f.h.WatchAfter(f.Room, fmt.Sprintf("%s.%d", f.Session.Session, rev),
		client.Filter{Types: []string{client.EventPut, client.EventDelete}})
	defer events.Close()
	for len(changed) > 0 {
		u, err := events.Next(ctx)
		if err != nil || u.Snapshot != nil {
			maps.Copy(f.unconfirmed, changed)
			break
		}
		for _, e := range u.Events {
			name := entryName{e.Store, e.Key}
			if c := changed[name]; c != nil && (e.Reason == "expired" || e.Reason == "unbound") {
				expired = append(expired, c)
			}
			delete(changed, name)
		}
	}
	return expired
}

// rewrite puts a merged entry if its key is at a revision. If the key stays locked, it notes it as unconfirmed.
func (f *filler) rewrite(ctx context.Context, c *change, ifRev uint64) error {
	put := &step{changes: []change{{Do: "put", Store: c.Store, Key: c.Key, Value: c.Value, ifRev: &ifRev}}}
	for range lockAttempts {
		err := f.send(ctx, put)
		if !errors.Is(err, client.ErrLocked) {
			c.rewrittenAt = put.rev
			return err
		}
		if len(f.unconfirmed) > 0 { // the command fails anyway, so it does not wait for each key
			break
		}
		time.Sleep(lockPause) // the next request notices a signal
	}
	f.unconfirmed[entryName{c.Store, c.Key}] = c
	return nil
}

// checkConfirmed fails if an entry may be lost to an app's TTL or binding. It names one such key.
func (f *filler) checkConfirmed() error {
	for name := range f.unconfirmed {
		return wire.Errorf(wire.Conflict, "an app has changed this key while it was written, and the entry may have "+
			"expired with that app's TTL or peer (keys in doubt: %d)", len(f.unconfirmed)).
			With("store", name.store).With("key", name.key)
	}
	return nil
}
