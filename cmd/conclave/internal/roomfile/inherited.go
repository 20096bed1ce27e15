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
// can add one between the plan and the merge, and the file's value would then expire with the app's TTL. So a key that
// was absent is deleted and set in the same transaction. That would reset the version of a key that existed, so those
// are checked afterwards instead.

// eventsLimit bounds the wait for events that have already happened.
const eventsLimit = time.Minute

// sendMerges sends a step as one transaction. It deletes the new keys first, unless that is refused: the caller may lack
// the right to delete, or the transaction may become too large.
func (f *filler) sendMerges(ctx context.Context, s *step) (*client.TxnResult, error) {
	plain, session := s.txn(), client.InSession(f.Session.Session)
	var deletes []client.Op
	for store, merged := range s.merged() {
		op := client.MergeOp(nil)
		op.Store = store
		for _, c := range merged {
			if c.isNew {
				op.Delete = append(op.Delete, c.Key)
			}
		}
		if op.Delete != nil {
			deletes = append(deletes, op)
		}
	}
	if deletes != nil {
		done, err := f.h.Txn(ctx, f.Room, client.Txn{Then: append(deletes, plain.Then...)}, session)
		if !isFinal(err) {
			s.recreated = err == nil
			return done, err
		}
	}
	return f.h.Txn(ctx, f.Room, plain, session)
}

// clearInherited removes the TTL or binding that entries of a step have inherited. It leaves alone what an app has
// written or deleted since, and notes the entries that may have expired by now as unconfirmed.
func (f *filler) clearInherited(ctx context.Context, s *step) error {
	changed := map[entryName]bool{}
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
			ends := e.ExpiresAt != "" || e.BoundTo != ""
			if e.Rev == s.rev && ends {
				err = f.rewrite(ctx, c, s.rev)
			}
			switch {
			case !exists || e.Rev > s.rev && ends || errors.Is(err, client.ErrConflict):
				changed[entryName{store, c.Key}], err = true, nil
			case errors.Is(err, client.ErrLocked):
				f.unconfirmed[entryName{store, c.Key}], err = true, nil
			case err != nil:
				return err
			}
		}
	}
	f.findExpired(ctx, s.rev, changed)
	return nil
}

// merged returns the entries that a step sets through merges, by store. It leaves out those that were recreated.
func (s *step) merged() map[string][]*change {
	stores := map[string][]*change{}
	for i := range s.changes {
		if c := &s.changes[i]; c.Do == "" && c.Value != nil && (!c.isNew || !s.recreated) {
			stores[c.Store] = append(stores[c.Store], c)
		}
	}
	return stores
}

// findExpired takes keys that have changed after a merge. It notes them as unconfirmed, unless the room's events show
// that the first change was an app's delete, or a write that did not keep an inherited TTL or binding.
func (f *filler) findExpired(ctx context.Context, rev uint64, changed map[entryName]bool) {
	ending := map[entryName]bool{} // an app's write has left these with a TTL or binding
	later := f.firstEvents(ctx, rev, changed)
	for name, e := range later {
		if e.Reason == "expired" || e.Reason == "unbound" {
			f.unconfirmed[name] = true
		} else if e.ExpiresAt != "" || e.BoundTo != "" {
			ending[name] = true
		}
	}
	for name, merged := range f.firstEvents(ctx, rev-1, ending) { // an operation such as add keeps what the merge had
		e := later[name]
		if e.ExpiresAt != "" && e.ExpiresAt == merged.ExpiresAt || e.BoundTo != "" && e.BoundTo == merged.BoundTo {
			f.unconfirmed[name] = true
		}
	}
}

// firstEvents returns the first put or delete of each key after a revision. Each key must have one. It notes a key as
// unconfirmed if that event cannot be read.
func (f *filler) firstEvents(ctx context.Context, rev uint64, keys map[entryName]bool) map[entryName]wire.Event {
	ctx, cancel := context.WithTimeout(ctx, eventsLimit)
	defer cancel()
	events := f.h.WatchAfter(f.Room, fmt.Sprintf("%s.%d", f.Session.Session, rev),
		client.Filter{Types: []string{client.EventPut, client.EventDelete}})
	defer events.Close()
	first, missing := map[entryName]wire.Event{}, maps.Clone(keys)
	for len(missing) > 0 {
		u, err := events.Next(ctx)
		if err != nil || u.Snapshot != nil {
			maps.Copy(f.unconfirmed, missing)
			break
		}
		for _, e := range u.Events {
			if name := (entryName{e.Store, e.Key}); missing[name] {
				first[name] = e
				delete(missing, name)
			}
		}
	}
	return first
}

// rewrite puts a merged entry again, if its key is still at the merge's revision.
func (f *filler) rewrite(ctx context.Context, c *change, rev uint64) error {
	put := &step{changes: []change{{Do: "put", Store: c.Store, Key: c.Key, Value: c.Value, ifRev: &rev}}}
	err := f.send(ctx, put)
	c.rewrittenAt = put.rev
	return err
}

// checkConfirmed fails if an entry may be lost to an app's TTL or binding. It names one such key.
func (f *filler) checkConfirmed() error {
	for name := range f.unconfirmed {
		return wire.Errorf(wire.Conflict, "an app has changed this key while it was written, and the entry may "+
			"have expired with that app's TTL or peer (keys in doubt: %d)", len(f.unconfirmed)).
			With("store", name.store).With("key", name.key)
	}
	return nil
}
