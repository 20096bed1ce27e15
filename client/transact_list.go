package client

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"conclave/client/wire"
)

// maxListConflicts is how often a transaction that has read a list is tried. Any write under the prefix is a conflict,
// so under a steady stream of writes it would never be applied.
const maxListConflicts = 20

// listing is what a transaction has read under a prefix.
type listing struct {
	store, prefix string
	rev           uint64
	entries       map[string]*Entry
}

func (l *listing) covers(k lockName) bool {
	return l.store == k.store && strings.HasPrefix(k.key, l.prefix)
}

// PrefixIs holds if exactly count keys begin with prefix, and none of them was written after maxRev. Pass the revision
// at which the keys were read; for a list of several pages, that of the first one. The caller needs the right to read
// all keys with the prefix.
func PrefixIs(prefix string, count int, maxRev uint64) Cond {
	return Cond{Prefix: &prefix, Count: &count, MaxRev: &maxRev}
}

// Entries returns all entries whose keys begin with prefix, sorted by key, including what the transaction has written.
// The transaction is applied only if no such key was added, changed or deleted meanwhile. However many entries there
// are, they count as one read. The caller needs the right to read all keys with the prefix.
func (tx *Tx) Entries(ctx context.Context, prefix string, in ...StoreOption) ([]Entry, error) {
	store, err := storeOf(in)
	if err != nil {
		return nil, err
	}
	if strings.Contains(prefix, "*") { // the servers do not see it if an earlier list covers it
		return nil, wire.Errorf(wire.BadRequest, "Entries: %q is not a prefix: leave out the *", prefix)
	}
	tx.lock()
	defer tx.unlock()
	at := lockName{store, prefix}
	l := tx.listingOf(at)
	if l == nil {
		if l, err = tx.list(ctx, at); err != nil {
			return nil, err
		}
	}
	found := maps.Clone(l.entries)
	maps.DeleteFunc(found, func(key string, _ *Entry) bool { return tx.hasCleared(lockName{at.store, key}) })
	for k, e := range tx.written {
		if k.store == at.store {
			found[k.key] = e
		}
	}
	entries := []Entry{}
	for key, e := range found {
		if e != nil && strings.HasPrefix(key, prefix) {
			if e == computedEntry {
				return nil, errComputed(key)
			}
			copied := *e
			copied.Value = slices.Clone(e.Value)
			entries = append(entries, copied)
		}
	}
	slices.SortFunc(entries, func(a, b Entry) int { return cmp.Compare(a.Key, b.Key) })
	return entries, nil
}

func (tx *Tx) list(ctx context.Context, at lockName) (*listing, error) {
	if l := tx.known.lists[txKey{tx.name, at}]; l != nil {
		tx.lists = append(tx.lists, l)
		tx.useKnown()
		return l, nil
	}
	all, err := tx.room.listAll(ctx, InStore(at.store), Prefix(at.key), tx.readOption())
	if err != nil {
		return nil, err
	}
	l := &listing{store: at.store, prefix: at.key, rev: all.Rev, entries: make(map[string]*Entry, len(all.Entries))}
	for i := range all.Entries {
		l.entries[all.Entries[i].Key] = &all.Entries[i]
	}
	tx.lists, tx.readRevs = append(tx.lists, l), append(tx.readRevs, all.Rev)
	return l, nil
}

// confirmLists is commit for a run that has read lists and keys, and writes nothing. Only the lists are conditions. If
// they hold, the response has everything at one revision, so the next run finishes however busy the keys are.
func (run *txRun) confirmLists(ctx context.Context, txn txnFunc, t Txn) (txReads, error) {
	t.If, t.Then = slices.DeleteFunc(t.If, func(c Cond) bool { return c.Prefix == nil }), t.Else
	result, err := txn(ctx, t)
	if err != nil {
		return txReads{}, err
	}
	now, err := readsOf(t.Then, result)
	if err != nil || !result.Applied {
		return now, err
	}
	unchanged := true
	now.lists = map[txKey]*listing{}
	for _, tx := range run.rooms {
		for k, read := range tx.read {
			e, known := now.keys[txKey{tx.name, k}]
			unchanged = unchanged && known && revOf(e) == revOf(read)
		}
		for _, l := range tx.lists {
			now.lists[txKey{tx.name, lockName{l.store, l.prefix}}] = l
		}
	}
	if unchanged {
		return txReads{rev: now.rev}, nil
	}
	return now, nil
}

// listingOf returns a list that this run has read and that includes a key or a prefix, nil if there is none.
func (tx *Tx) listingOf(k lockName) *listing {
	for _, l := range tx.lists {
		if l.covers(k) {
			return l
		}
	}
	return nil
}

// DeletePrefix deletes all keys that begin with prefix when the transaction is applied. It counts as one write.
func (tx *Tx) DeletePrefix(prefix string, opts ...WriteOption) error {
	return tx.write(operation{Op: DeletePrefixOp(prefix)}, opts)
}

// clear notes that the transaction deletes a prefix.
func (tx *Tx) clear(store, prefix string) {
	l := listing{store: store, prefix: prefix}
	maps.DeleteFunc(tx.written, func(k lockName, _ *Entry) bool { return l.covers(k) })
	tx.cleared = append(tx.cleared, l)
}

func (tx *Tx) hasCleared(k lockName) bool {
	return slices.ContainsFunc(tx.cleared, func(l listing) bool { return l.covers(k) })
}
