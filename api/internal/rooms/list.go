package rooms

import (
	"strings"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/fsm"
)

// roomScanBytes is what a list is charged, in bytes read, for each room that it looks at.
const roomScanBytes = 64

// ListRooms answers GET /v1/rooms with a page of the rooms that have a live session. The next page starts
// after the last name, even if that room has closed since.
func (s *Handlers) ListRooms(c *gin.Context, in *web.Input) error {
	p, q := in.Page(true), in.Consistency()
	order, ranked := roomOrder(in, p)
	search, chosen := searchOf(in, p, order), entriesOf(in)
	if chosen != nil && (order != "" || search != nil) {
		in.Refuse("key", "a list with key or store is sorted by name, and cannot have sort, offset or contains")
	}
	if err := in.Done(); err != nil {
		return err
	}
	who := s.front.SenderOf(c.Request)
	if !who.MayList() {
		return wire.Errorf(wire.Forbidden, "the token does not allow to list rooms").With("action", "list")
	}
	if chosen != nil && !who.IsBackend() {
		return wire.Errorf(wire.Forbidden, "only servers and operators may list the keys of rooms").With("action", "list")
	}
	v, err := s.svc.View(c.Request.Context(), q)
	if err == nil {
		err = s.svc.NotRevoked(c.Request.Context(), who)
	}
	if err != nil {
		return err
	}
	visible := &VisibleRooms{View: v, Patterns: who.Patterns()}
	if chosen != nil {
		return answerWithEntries(in, visible, p, chosen)
	}
	var list wire.Rooms
	if search == nil {
		list = s.pageRooms(visible, p, order, ranked)
	} else {
		if !who.Covers("*") {
			search.visible = who.Covers
		}
		if search.filters() {
			held, _ := v.Totals()
			in.Remote.Charge(max(limit.MetricsBytes, roomScanBytes*held.Rooms))
		}
		list = s.searchRooms(v, search)
	}
	in.Remote.Charge(roomScanBytes * visible.Scanned)
	return in.AnswerLarge(v.Rev(), protocol.MaxRoomInfo*len(list.Rooms), func(b []byte) []byte {
		return append(b, protocol.Marshal(list)...)
	})
}

// pageRooms returns a page of the visible rooms.
func (s *Handlers) pageRooms(visible *VisibleRooms, p protocol.Page, order string, ranked bool) wire.Rooms {
	list := wire.Rooms{Rooms: []wire.RoomSummary{}}
	add := func(sess *fsm.Session) bool {
		if len(list.Rooms) == p.Limit {
			list.Next = list.Rooms[p.Limit-1].Room
			return false
		}
		list.Rooms = append(list.Rooms, summaryOf(sess))
		return true
	}
	if ranked {
		for _, sess := range s.largestRooms(visible, p, order) {
			add(sess)
		}
	} else {
		visible.Scan(p.Prefix, p.After, add)
	}
	if order != "" {
		s.addFigures(visible.View, list.Rooms)
	}
	return list
}

func summaryOf(sess *fsm.Session) wire.RoomSummary {
	return wire.RoomSummary{
		Room: sess.Room, Session: sess.ID, StartedAt: protocol.FormatTime(sess.StartedAt), Peers: sess.Counts().Peers,
		LastingRoom: protocol.LastingOf(sess),
	}
}

// VisibleRooms are the rooms of a view that a caller may list. It never looks at the rooms of other tenants.
type VisibleRooms struct {
	View     *fsm.View
	Patterns []string // sorted, and no room matches two of them
	Scanned  int      // how many rooms scan has looked at
}

// Scan is like fsm.View.Rooms.
func (r *VisibleRooms) Scan(prefix, after string, f func(*fsm.Session) bool) {
	more := true
	visit := func(sess *fsm.Session) bool {
		r.Scanned++
		more = f(sess)
		return more
	}
	for i := 0; more && i < len(r.Patterns); i++ {
		name, isPrefix := strings.CutSuffix(r.Patterns[i], "*")
		switch {
		case isPrefix && strings.HasPrefix(prefix, name):
			r.View.Rooms(prefix, after, visit)
		case !strings.HasPrefix(name, prefix):
		case isPrefix:
			r.View.Rooms(name, after, visit)
		case name > after && r.View.Session(name) != nil:
			visit(r.View.Session(name))
		}
	}
}
