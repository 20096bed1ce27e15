package rooms

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/fsm"
)

// A node sorts its rooms at most once in RankEvery for each order, however many callers page through them. It forgets
// a ranking that nobody has asked for during rankingKept. Only pages by position use a ranking: callers of the other
// lists expect a room that was just opened.
const (
	RankEvery   = 3 * time.Second
	rankingKept = time.Minute
)

// searchesKept is how many results of searches a ranking keeps. A page that stays open repeats its search.
const searchesKept = 16

// rankings are the latest rankings by their order. The zero value has none. Any goroutine may use it.
type rankings struct {
	mu     sync.Mutex // held while rooms are sorted, so that all callers share the work
	latest map[string]*ranking
}

// ranking has the names of all rooms in an order. It has no sessions, which would keep an old state in memory.
type ranking struct {
	rooms  []string                // never changed
	found  map[NameFilter][]string // parts of rooms
	rev    uint64
	made   time.Duration
	fades  bool // it may change without a new revision, because writes leave the last minute
	forget *time.Timer
}

// NameFilter chooses rooms by their names. The zero value chooses all.
type NameFilter struct {
	prefix   string
	Contains string // in lower case
}

// Ranked returns the names of the rooms that pass a filter in an order, as of at most RankEvery ago.
func (s *Handlers) Ranked(v *fsm.View, order string, f NameFilter) []string {
	all := &s.rankings
	all.mu.Lock()
	defer all.mu.Unlock()
	r := all.latest[order]
	if r == nil {
		r = &ranking{}
		r.forget = time.AfterFunc(rankingKept, func() {
			all.mu.Lock()
			defer all.mu.Unlock()
			delete(all.latest, order)
		})
		if all.latest == nil {
			all.latest = map[string]*ranking{}
		}
		all.latest[order] = r
	}
	r.forget.Reset(rankingKept)
	if r.rooms == nil || s.cfg.Clock()-r.made >= RankEvery && (r.rev < v.Rev() || r.fades) {
		rooms, someFigure := s.sortRooms(v, order)
		r.rooms, r.rev, r.made, r.fades = rooms, v.Rev(), s.cfg.Clock(), someFigure && order == "writes"
		r.found = map[NameFilter][]string{{}: rooms}
	}
	return r.search(f)
}

func (r *ranking) search(f NameFilter) []string {
	found, ok := r.found[f]
	if ok {
		return found
	}
	for _, room := range r.rooms {
		if strings.HasPrefix(room, f.prefix) && strings.Contains(strings.ToLower(room), f.Contains) {
			found = append(found, room)
		}
	}
	if len(r.found) > searchesKept {
		r.found = map[NameFilter][]string{{}: r.rooms}
	}
	r.found[f] = found
	return found
}

// sortRooms returns the names of all rooms, those with the greatest figure first, and whether any figure is above 0.
// Most rooms of a large cluster have neither peers nor writes. They come in the order of names, and need no sorting.
func (s *Handlers) sortRooms(v *fsm.View, order string) (rooms []string, someFigure bool) {
	type ranked struct {
		room          string
		figure, place int
	}
	var first []ranked
	held, _ := v.Totals()
	rest := make([]string, 0, held.Rooms)
	silentSince := s.metrics.Chart.OldRev()
	v.Rooms("", "", func(sess *fsm.Session) bool {
		figure := 0
		// The writes are in the rings, behind a lock that applying the log needs too.
		if order != "name" && (order != "writes" || sess.LastEventRev > silentSince) {
			figure = s.figure(sess, order)
		}
		if figure > 0 {
			first = append(first, ranked{sess.Room, figure, len(first)})
		} else {
			rest = append(rest, sess.Room)
		}
		return true
	})
	slices.SortFunc(first, func(a, b ranked) int { return cmp.Or(b.figure-a.figure, a.place-b.place) })
	rooms = make([]string, 0, len(first)+len(rest))
	for _, r := range first {
		rooms = append(rooms, r.room)
	}
	return append(rooms, rest...), len(first) > 0
}

// searchOf is a page of the list of rooms by its position.
type roomSearch struct {
	order string
	NameFilter
	offset, limit int
	visible       func(room string) bool // nil: the caller sees all rooms
}

// searchOf takes ?offset= and ?contains=. It returns nil if the request has neither.
func searchOf(in *web.Input, p protocol.Page, order string) *roomSearch {
	offset, byPosition := in.Number("offset", 0, 1<<31-1)
	contains, searches := in.Text("contains")
	switch {
	case !byPosition && !searches:
		return nil
	case p.After != "":
		in.Refuse("after", "is not possible with offset or contains; ask for the next page by offset")
	case len(contains) > protocol.MaxKeyBytes:
		in.Refuse("contains", "must have at most %d bytes", protocol.MaxKeyBytes)
	}
	return &roomSearch{
		order: cmp.Or(order, "name"), NameFilter: NameFilter{p.Prefix, strings.ToLower(contains)},
		offset: int(offset), limit: p.Limit,
	}
}

// filters reports whether the search may have to look at every name.
func (q *roomSearch) filters() bool { return q.NameFilter != NameFilter{} || q.visible != nil }

// searchRooms returns a page of the ranking. The figures are those of v, and rooms that have ended are left out.
func (s *Handlers) searchRooms(v *fsm.View, q *roomSearch) wire.Rooms {
	all := s.Ranked(v, q.order, q.NameFilter)
	if q.visible != nil {
		all = slices.DeleteFunc(slices.Clone(all), func(room string) bool { return !q.visible(room) })
	}
	total, names := len(all), all[min(q.offset, len(all)):]
	list := wire.Rooms{Rooms: []wire.RoomSummary{}, Total: &total}
	for _, room := range names[:min(q.limit, len(names))] {
		if sess := v.Session(room); sess != nil {
			list.Rooms = append(list.Rooms, summaryOf(sess))
		}
	}
	s.addFigures(v, list.Rooms)
	return list
}
