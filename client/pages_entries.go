package client

import (
	"context"
	"iter"
	"slices"
	"strings"
	"time"
)

// wholeListLimit is how much longer than other responses a whole list may take.
const wholeListLimit = time.Minute

// AllEntries yields all entries of a store at one revision, sorted by key, so it never shows half of a transaction. It
// reads them all before it yields the first. A list that exceeds one page, whose size Limit sets, takes a second
// request.
func (r *Room) AllEntries(ctx context.Context, opts ...ListOption) iter.Seq2[Entry, error] {
	return eachEntry(func() (*Entries, error) { return r.listAll(ctx, opts...) })
}

// AllEntries yields all entries of a store, as Room.AllEntries does.
func (h *HTTP) AllEntries(ctx context.Context, room string, opts ...ListOption) iter.Seq2[Entry, error] {
	return eachEntry(func() (*Entries, error) {
		return listOverHTTP(opts, func(opts ...ListOption) (*Entries, error) { return h.List(ctx, room, opts...) })
	})
}

func eachEntry(list func() (*Entries, error)) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		all, err := list()
		if err != nil {
			yield(Entry{}, err)
			return
		}
		for _, e := range all.Entries {
			if !yield(e, nil) {
				return
			}
		}
	}
}

// listOverHTTP reads a list at one revision, by the rule H10 of writing-a-client.md.
func listOverHTTP(opts []ListOption, list func(...ListOption) (*Entries, error)) (*Entries, error) {
	first, err := list(opts...)
	if err != nil || first.Next == "" {
		return first, err
	}
	return list(append(slices.Clip(opts), listFunc(func(q *query) { q.all, q.Limit = true, 0 }))...)
}

// listAll reads a list at one revision. A socket sends one of several pages as the snapshot of a watch.
func (r *Room) listAll(ctx context.Context, opts ...ListOption) (*Entries, error) {
	first, err := r.List(ctx, opts...)
	if err != nil || first.Next == "" {
		return first, err
	}
	q := newQuery("list", opts)
	store := storeName(q.Store)
	w, err := r.Watch(ctx, Filter{Store: store, Keys: []string{q.Prefix + "*"}, Types: []string{EventPut}})
	if err != nil {
		return nil, err
	}
	defer w.Close()
	u, err := w.Next(ctx)
	if err != nil {
		return nil, err
	}
	entries := slices.DeleteFunc(slices.Clone(u.Snapshot.Stores[store]), func(e Entry) bool { return e.Key <= q.After })
	slices.SortFunc(entries, func(a, b Entry) int { return strings.Compare(a.Key, b.Key) })
	return &Entries{Store: store, Rev: u.Rev, Entries: entries}, nil
}
