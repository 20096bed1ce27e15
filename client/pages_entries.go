package client

import (
	"context"
	"iter"
	"slices"
	"strings"
	"time"

	"conclave/client/wire"
)

// snapshotLimit is how long HTTP.AllEntries waits for a snapshot, on top of Config.Patience.
const snapshotLimit = time.Minute

// AllEntries yields all entries of a store at one revision, sorted by key, so it never shows half of a transaction. It
// reads them all before it yields the first. Limit is the size of a page.
func (r *Room) AllEntries(ctx context.Context, opts ...ListOption) iter.Seq2[Entry, error] {
	page := func(opts ...ListOption) (*Entries, error) { return r.List(ctx, opts...) }
	return allEntries(opts, page, func(f Filter) (Update, error) {
		w, err := r.Watch(ctx, f)
		if err != nil {
			return Update{}, err
		}
		defer w.Close()
		return w.Next(ctx)
	})
}

// AllEntries yields all entries of a store, as Room.AllEntries does.
func (h *HTTP) AllEntries(ctx context.Context, room string, opts ...ListOption) iter.Seq2[Entry, error] {
	page := func(opts ...ListOption) (*Entries, error) { return h.List(ctx, room, opts...) }
	return allEntries(opts, page, func(f Filter) (Update, error) {
		limited, cancel := context.WithTimeout(ctx, max(h.patience, 0)+snapshotLimit)
		defer cancel()
		s := h.Watch(room, f)
		defer s.Close()
		return s.Next(limited)
	})
}

type (
	pageFunc     func(...ListOption) (*Entries, error)
	snapshotFunc func(Filter) (Update, error) // returns the first update of a new watch
)

func allEntries(opts []ListOption, page pageFunc, snapshot snapshotFunc) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		entries, err := atOneRevision(opts, page, snapshot)
		if err != nil {
			yield(Entry{}, err)
			return
		}
		for _, e := range entries {
			if !yield(e, nil) {
				return
			}
		}
	}
}

// atOneRevision reads pages for as long as they are of the same revision. If one is not, it takes the snapshot of a
// watch instead, because beside steady writes another pass would do no better.
func atOneRevision(opts []ListOption, page pageFunc, snapshot snapshotFunc) ([]Entry, error) {
	first, err := page(opts...)
	if err != nil {
		return nil, err
	}
	entries := first.Entries
	for p := first; p.Next != ""; {
		p, err = page(append(slices.Clip(opts), After(p.Next))...)
		if err != nil {
			return nil, err
		}
		if p.Rev != first.Rev {
			return fromSnapshot(newQuery("list", opts), snapshot)
		}
		entries = append(entries, p.Entries...)
	}
	return entries, nil
}

func fromSnapshot(q *query, snapshot snapshotFunc) ([]Entry, error) {
	store := storeName(q.Store)
	u, err := snapshot(Filter{Store: store, Keys: []string{q.Prefix + "*"}, Types: []string{EventPut}})
	if err != nil {
		return nil, err
	}
	if session := q.request.session; session != "" && session != u.Snapshot.Session {
		return nil, wire.Errorf(wire.SessionEnded, "the session %s has ended", session)
	}
	entries := slices.DeleteFunc(slices.Clone(u.Snapshot.Stores[store]), func(e Entry) bool { return e.Key <= q.After })
	slices.SortFunc(entries, func(a, b Entry) int { return strings.Compare(a.Key, b.Key) })
	return entries, nil
}
