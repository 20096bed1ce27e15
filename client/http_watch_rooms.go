package client

import (
	"context"
	"errors"
	"iter"
	"maps"
	"net/url"
	"slices"
	"strings"

	"conclave/client/wire"
)

// RoomUpdate is what WatchRooms yields. It is one of these:
//
//   - A room's state, in Snapshot. It replaces whatever the program has of the room. After a gap, Reset says why.
//   - The Events of one revision in a room. A session that starts during the watch has no Snapshot: it begins empty,
//     with its start as the first event.
//   - Ended: the session is over, so drop the room. It follows the session's last events, unless those were missed.
//   - Synced: the program now has the state of every room. It comes once, and has no Room.
//   - Missed: the program may lack events of sessions that have ended, even of whole ones. It has no Room.
type RoomUpdate struct {
	Room, Session string
	Update
	Ended, Synced, Missed bool
}

// RoomEntries is a live room with some of its entries.
type RoomEntries = wire.RoomEntries

// WatchRooms yields the state of each live room whose name begins with prefix, and then the changes of all such rooms,
// over one connection. Each event comes once, and each room's events come in order. It takes at most one filter, and
// needs the token of a server or an operator. An empty prefix is refused: see WatchAllRooms.
//
// Like a Stream, it resumes on any server, and asks the TokenSource again for each connection. It ends with an error
// when ctx ends or a server refuses the watch. Leaving the loop closes the connection.
func (h *HTTP) WatchRooms(ctx context.Context, prefix string, filter ...Filter) iter.Seq2[RoomUpdate, error] {
	return h.watchRooms(ctx, prefix, filter, checkRoomPrefix(prefix, "WatchAllRooms"), nil)
}

// WatchAllRooms is WatchRooms for all rooms that the token is for.
func (h *HTTP) WatchAllRooms(ctx context.Context, filter ...Filter) iter.Seq2[RoomUpdate, error] {
	return h.watchRooms(ctx, "", filter, nil, nil)
}

// RoomsWith yields the live rooms whose names begin with prefix, sorted by name, each with the entries that keys
// selects: see Keys and KeysIn. It reads all pages, each at one revision, and needs the token of a server or an
// operator. An empty prefix is refused: see AllRoomsWith.
func (h *HTTP) RoomsWith(ctx context.Context, prefix string, keys Filter) iter.Seq2[RoomEntries, error] {
	return h.roomsWith(ctx, prefix, keys, checkRoomPrefix(prefix, "AllRoomsWith"))
}

// AllRoomsWith is RoomsWith for all rooms that the token is for.
func (h *HTTP) AllRoomsWith(ctx context.Context, keys Filter) iter.Seq2[RoomEntries, error] {
	return h.roomsWith(ctx, "", keys, nil)
}

// checkRoomPrefix refuses an empty prefix, which is what a missing tenant's name would give.
func checkRoomPrefix(prefix, forAll string) error {
	if prefix == "" {
		return wire.Errorf(wire.BadRequest, "the prefix of the rooms is empty; for all rooms, call %s", forAll)
	}
	return nil
}

func (h *HTTP) roomsWith(ctx context.Context, prefix string, keys Filter, bad error) iter.Seq2[RoomEntries, error] {
	if keys.Store == "" && len(keys.Keys) == 0 || keys.Types != nil || keys.Topics != nil {
		bad = wire.Errorf(wire.BadRequest, "the filter of a list of rooms must name keys or a store, and nothing else")
	}
	return allPages([]ListOption{Prefix(prefix)}, func(opts ...ListOption) (*wire.RoomsEntries, error) {
		c := readCall("/v1/rooms", newQuery("rooms", opts))
		c.err = errors.Join(bad, checkFilters([]Filter{keys}))
		c.query["key"] = keys.Keys
		setString(c.query, "store", keys.Store)
		return answer[wire.RoomsEntries](ctx, h, c)
	}, func(p *wire.RoomsEntries) ([]RoomEntries, string) { return p.Rooms, p.Next })
}

// watchRooms logs its outages, unless outages is nil.
func (h *HTTP) watchRooms(
	ctx context.Context, prefix string, filters []Filter, bad error, outages *outageLog,
) iter.Seq2[RoomUpdate, error] {
	if len(filters) > 1 {
		bad = wire.Errorf(wire.BadRequest, "a watch of several rooms takes one filter, which may have many keys")
	}
	return func(yield func(RoomUpdate, error) bool) {
		s := h.Watch("", filters...)
		defer s.Close()
		s.path, s.refused, s.probes = "/v1/events", errors.Join(bad, s.refused), true
		s.query = strings.TrimSuffix("prefix="+url.QueryEscape(prefix)+"&"+s.query, "&")
		w := &roomsWatch{stream: s, sessions: map[string]string{}}
		read := outages.around(w.read)
		for {
			err := s.await(ctx, read, func() bool { return len(w.ready) > 0 })
			if err != nil {
				yield(RoomUpdate{}, err)
				return
			}
			for _, u := range w.ready {
				if !yield(u, nil) {
					return
				}
			}
			clear(w.ready)
			w.ready = w.ready[:0]
		}
	}
}

// roomsWatch turns the frames of GET /v1/events into updates. Its Stream only makes the connections.
type roomsWatch struct {
	stream   *Stream
	sessions map[string]string // of the rooms that the program has
	live     map[string]string // the pages of the list of live sessions so far
	synced   bool
	ready    []RoomUpdate
}

// anyPosition is an id after which a server resets all rooms. Without an id, it would not say which have ended.
const anyPosition = "0"

func (w *roomsWatch) read(ctx context.Context) error {
	s := w.stream
	if s.body == nil {
		w.live = map[string]string{}
		if s.unreadable.needsSnapshot {
			s.position, s.unreadable.needsSnapshot = anyPosition, false
		}
	}
	var f wire.PrefixFrame
	id, err := s.readFrame(ctx, &f)
	if err != nil {
		return err
	}
	if f.Rev != 0 && f.Snapshot == nil {
		s.unreadable.reached(f.Rev)
		s.rev = f.Rev
	}
	s.position = id
	w.receive(&f)
	return nil
}

func (w *roomsWatch) receive(f *wire.PrefixFrame) {
	s, isLast := w.stream, f.More == nil || !*f.More
	switch {
	case f.Live != nil:
		maps.Copy(w.live, f.Live)
		if f.Missed {
			w.ready = append(w.ready, RoomUpdate{Missed: true})
		}
		if isLast {
			w.endUnlisted()
		}
	case f.Reset != "":
		s.reset = f.Reset
		s.pages.take()
	case f.Snapshot != nil:
		s.pages.add(f.Snapshot)
		if isLast {
			w.replace(f.Room, Update{Rev: f.Rev, Snapshot: s.pages.take(), Reset: s.reset})
			s.reset = ""
		}
	case len(f.Events) > 0:
		w.change(f)
	case f.Synced && !w.synced:
		w.synced = true
		w.ready = append(w.ready, RoomUpdate{Update: Update{Rev: f.Rev}, Synced: true})
	}
}

func (w *roomsWatch) endUnlisted() {
	for _, room := range slices.Sorted(maps.Keys(w.sessions)) {
		w.setSession(room, w.live[room], false)
	}
	clear(w.live)
}

func (w *roomsWatch) replace(room string, u Update) {
	if u.Reset != "" && u.Snapshot.Session == "" { // the room has ended, so no state can report this gap
		w.ready = append(w.ready, RoomUpdate{Missed: true})
	}
	w.setSession(room, u.Snapshot.Session, true)
	if u.Snapshot.Session != "" {
		w.ready = append(w.ready, RoomUpdate{Room: room, Session: u.Snapshot.Session, Update: u})
	}
}

func (w *roomsWatch) change(f *wire.PrefixFrame) {
	ended := false
	for i := range f.Events {
		if e := &f.Events[i]; e.Type == EventSession {
			w.setSession(f.Room, e.Session, true)
			ended = e.State == "ended"
		}
	}
	w.ready = append(w.ready, RoomUpdate{
		Room: f.Room, Session: w.sessions[f.Room], Update: Update{Rev: f.Rev, Events: f.Events},
	})
	if ended {
		w.setSession(f.Room, "", false)
	}
}

// setSession ends the session that the program has of a room, unless it is this one, which may be "". begins says
// that the program is about to get this one.
func (w *roomsWatch) setSession(room, session string, begins bool) {
	if had, ok := w.sessions[room]; ok && had != session {
		delete(w.sessions, room)
		w.ready = append(w.ready, RoomUpdate{Room: room, Session: had, Ended: true})
	}
	if begins && session != "" {
		w.sessions[room] = session
	}
}
