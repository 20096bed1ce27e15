package client

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
)

// maxListConflicts is how often a transaction that has read a list is tried. Any write under the prefix is a conflict,
// so under a steady stream of writes it would never be applied.
const maxListConflicts = 20

// listing is what a transaction has read under a prefix.
type listing struct {
	store, prefix string
	rev           uint64 // of its first page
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

// list reads all pages of a prefix. If they are of different revisions and something has changed in between, the
// condition on the first page's revision fails.
func (tx *Tx) list(ctx context.Context, at lockName) (*listing, error) {
	l := &listing{store: at.store, prefix: at.key, entries: map[string]*Entry{}}
	for after := ""; ; {
		page, err := tx.room.List(ctx, InStore(at.store), Prefix(at.key), After(after))
		if err != nil {
			return nil, err
		}
		l.rev = cmp.Or(l.rev, page.Rev)
		tx.readRevs = append(tx.readRevs, page.Rev)
		for i := range page.Entries {
			l.entries[page.Entries[i].Key] = &page.Entries[i]
		}
		if after = page.Next; after == "" {
			tx.lists = append(tx.lists, l)
			return l, nil
		}
	}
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
