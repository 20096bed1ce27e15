package client

import (
	"context"
	"iter"
	"slices"
)

// The servers answer lists in pages. The methods whose names begin with All read all of them, one
// page in memory at a time, and yield the items. If a page cannot be read, the last thing that they
// yield is the error. The pages may be of different revisions: an item that comes or goes meanwhile
// may be missing; one that stays is yielded once. Only AllEntries reads a single revision.

// The items of a page, and where the next one starts.
func peersOf(p *PeersPage) ([]Peer, string)        { return p.Peers, p.Next }
func locksOf(p *LocksPage) ([]LockInfo, string)    { return p.Locks, p.Next }
func roomsOf(p *RoomsPage) ([]RoomSummary, string) { return p.Rooms, p.Next }

// allPages yields the items of all pages of a list that page reads with the given options.
func allPages[P, T any](
	opts []ListOption, page func(...ListOption) (*P, error), of func(*P) (items []T, next string),
) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for opts := slices.Clone(opts); ; {
			p, err := page(opts...)
			if err != nil {
				var none T
				yield(none, err)
				return
			}
			items, next := of(p)
			for _, item := range items {
				if !yield(item, nil) {
					return
				}
			}
			if next == "" {
				return
			}
			opts = append(opts, After(next))
		}
	}
}

// collect returns all items of a list, or its error.
func collect[T any](all iter.Seq2[T, error]) ([]T, error) {
	items := []T{} // not nil: JSON says [] of none
	for item, err := range all {
		if err != nil {
			return nil, err
		}
		items = append(items, item)
	}
	return items, nil
}

// Peers returns all peers of the room, sorted by id.
func (r *Room) Peers(ctx context.Context) ([]Peer, error) { return collect(r.AllPeers(ctx)) }

// AllPeers yields the peers of the room, sorted by id.
func (r *Room) AllPeers(ctx context.Context, opts ...ListOption) iter.Seq2[Peer, error] {
	return allPages(opts, func(opts ...ListOption) (*PeersPage, error) { return r.PeersPage(ctx, opts...) }, peersOf)
}

// PeersPage reads a page of the peers of the room.
func (r *Room) PeersPage(ctx context.Context, opts ...ListOption) (*PeersPage, error) {
	page := new(PeersPage)
	if err := r.read(ctx, newQuery("peers", opts), page); err != nil {
		return nil, err
	}
	return page, nil
}

// Locks returns all locks of the room, sorted by store and key.
func (r *Room) Locks(ctx context.Context) ([]LockInfo, error) { return collect(r.AllLocks(ctx)) }

// AllLocks yields the locks of the room, sorted by store and key. See Prefix for their names.
func (r *Room) AllLocks(ctx context.Context, opts ...ListOption) iter.Seq2[LockInfo, error] {
	return allPages(opts, func(opts ...ListOption) (*LocksPage, error) { return r.LocksPage(ctx, opts...) }, locksOf)
}

// LocksPage reads a page of the locks of the room.
func (r *Room) LocksPage(ctx context.Context, opts ...ListOption) (*LocksPage, error) {
	page := new(LocksPage)
	if err := r.read(ctx, newQuery("locks", opts), page); err != nil {
		return nil, err
	}
	return page, nil
}

// Peers returns all peers of a room, sorted by id.
func (h *HTTP) Peers(ctx context.Context, room string) ([]Peer, error) {
	return collect(h.AllPeers(ctx, room))
}

// AllPeers yields the peers of a room, sorted by id.
func (h *HTTP) AllPeers(ctx context.Context, room string, opts ...ListOption) iter.Seq2[Peer, error] {
	page := func(opts ...ListOption) (*PeersPage, error) { return h.PeersPage(ctx, room, opts...) }
	return allPages(opts, page, peersOf)
}

// PeersPage reads a page of the peers of a room.
func (h *HTTP) PeersPage(ctx context.Context, room string, opts ...ListOption) (*PeersPage, error) {
	page, err := read[PeersPage](ctx, h, roomPath(room, "peers"), newQuery("peers", opts))
	if h.isUnopened(room, err) {
		return new(PeersPage), nil
	}
	return page, err
}

// Locks returns all locks of a room, sorted by store and key.
func (h *HTTP) Locks(ctx context.Context, room string) ([]LockInfo, error) {
	return collect(h.AllLocks(ctx, room))
}

// AllLocks yields the locks of a room, as Room.AllLocks does.
func (h *HTTP) AllLocks(ctx context.Context, room string, opts ...ListOption) iter.Seq2[LockInfo, error] {
	page := func(opts ...ListOption) (*LocksPage, error) { return h.LocksPage(ctx, room, opts...) }
	return allPages(opts, page, locksOf)
}

// LocksPage reads a page of the locks of a room.
func (h *HTTP) LocksPage(ctx context.Context, room string, opts ...ListOption) (*LocksPage, error) {
	page, err := read[LocksPage](ctx, h, roomPath(room, "locks"), newQuery("locks", opts))
	if h.isUnopened(room, err) {
		return new(LocksPage), nil
	}
	return page, err
}

// AllRooms yields all rooms with a live session, sorted by name.
func (h *HTTP) AllRooms(ctx context.Context, opts ...ListOption) iter.Seq2[RoomSummary, error] {
	return allPages(opts, func(opts ...ListOption) (*RoomsPage, error) { return h.Rooms(ctx, opts...) }, roomsOf)
}

// Rooms reads a page of the rooms with a live session.
func (h *HTTP) Rooms(ctx context.Context, opts ...ListOption) (*RoomsPage, error) {
	return read[RoomsPage](ctx, h, "/v1/rooms", newQuery("rooms", opts))
}
