package api

import (
	"strings"

	"github.com/gin-gonic/gin"

	"conclave/client/wire"
	"conclave/fsm"
)

// maxRoomInfo is about the size of a room in a list, at most.
const maxRoomInfo = 512

// roomScanBytes is what a list is charged, in bytes read, for each room that it looks at.
const roomScanBytes = 64

// listRooms answers GET /v1/rooms with a page of the rooms that have a live session. The next page starts
// after the last name, even if that room has closed since.
func (s *Server) listRooms(c *gin.Context, in *input) error {
	p, q := in.page(true), in.consistency()
	order, ranked := in.roomOrder(p)
	search := in.roomSearch(p, order)
	if err := in.done(); err != nil {
		return err
	}
	who := s.senderOf(c.Request)
	if !who.mayList() {
		return wire.Errorf(wire.Forbidden, "the token does not allow to list rooms").With("action", "list")
	}
	v, err := s.view(c.Request.Context(), q)
	if err == nil {
		err = s.notRevoked(c.Request.Context(), who)
	}
	if err != nil {
		return err
	}
	visible := &visibleRooms{view: v, patterns: who.patterns()}
	var list wire.Rooms
	if search == nil {
		list = s.pageRooms(visible, p, order, ranked)
	} else {
		if !who.covers("*") {
			search.visible = who.covers
		}
		if search.filters() {
			held, _ := v.Totals()
			in.remote.charge(max(metricsBytes, roomScanBytes*held.Rooms))
		}
		list = s.searchRooms(v, search)
	}
	in.remote.charge(roomScanBytes * visible.scanned)
	return in.answerLarge(v.Rev(), maxRoomInfo*len(list.Rooms), func(b []byte) []byte {
		return append(b, marshal(list)...)
	})
}

// pageRooms returns a page of the visible rooms.
func (s *Server) pageRooms(visible *visibleRooms, p page, order string, ranked bool) wire.Rooms {
	list := wire.Rooms{Rooms: []wire.RoomSummary{}}
	add := func(sess *fsm.Session) bool {
		if len(list.Rooms) == p.limit {
			list.Next = list.Rooms[p.limit-1].Room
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
		visible.scan(p.prefix, p.after, add)
	}
	if order != "" {
		s.addFigures(visible.view, list.Rooms)
	}
	return list
}

func summaryOf(sess *fsm.Session) wire.RoomSummary {
	return wire.RoomSummary{
		Room: sess.Room, Session: sess.ID, StartedAt: formatTime(sess.StartedAt), Peers: sess.Counts().Peers,
		LastingRoom: lastingOf(sess),
	}
}

// visibleRooms are the rooms of a view that a caller may list. It never looks at the rooms of other tenants.
type visibleRooms struct {
	view     *fsm.View
	patterns []string // sorted, and no room matches two of them
	scanned  int      // how many rooms scan has looked at
}

// scan is like fsm.View.Rooms.
func (r *visibleRooms) scan(prefix, after string, f func(*fsm.Session) bool) {
	more := true
	visit := func(sess *fsm.Session) bool {
		r.scanned++
		more = f(sess)
		return more
	}
	for i := 0; more && i < len(r.patterns); i++ {
		name, isPrefix := strings.CutSuffix(r.patterns[i], "*")
		switch {
		case isPrefix && strings.HasPrefix(prefix, name):
			r.view.Rooms(prefix, after, visit)
		case !strings.HasPrefix(name, prefix):
		case isPrefix:
			r.view.Rooms(name, after, visit)
		case name > after && r.view.Session(name) != nil:
			visit(r.view.Session(name))
		}
	}
}
