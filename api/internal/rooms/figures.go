package rooms

import (
	"cmp"
	"slices"

	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/fsm"
)

// roomOrder takes ?sort= of the list of rooms. ranked is true if the rooms are sorted by a figure.
func roomOrder(in *web.Input, p protocol.Page) (order string, ranked bool) {
	order = in.Choice("sort", "name", "peers", "bytes", "writes")
	if ranked = order != "" && order != "name"; ranked && p.After != "" {
		in.Refuse("after", "a list that is sorted by %s has only one page, unless you ask by offset", order)
	}
	return order, ranked
}

// addFigures adds what a list with ?sort= says of each room.
func (s *Handlers) addFigures(v *fsm.View, rooms []wire.RoomSummary) {
	for i := range rooms {
		sess := v.Session(rooms[i].Room)
		rooms[i].Bytes, rooms[i].Writes = new(s.figure(sess, "bytes")), new(s.figure(sess, "writes"))
	}
}

func (s *Handlers) figure(sess *fsm.Session, name string) int {
	switch name {
	case "peers":
		return sess.PeerCount()
	case "bytes":
		return sess.ByteCount()
	}
	if ring := s.node.Ring(sess.Room); ring != nil {
		return ring.Writes(s.cfg.Wall())
	}
	return 0
}

// largestRooms returns the page of visible rooms with the greatest figures, the greatest first.
func (s *Handlers) largestRooms(visible *VisibleRooms, p protocol.Page, figure string) []*fsm.Session {
	type ranked struct {
		sess   *fsm.Session
		figure int
	}
	var best []ranked
	trim := func() {
		slices.SortFunc(best, func(a, b ranked) int {
			return cmp.Or(cmp.Compare(b.figure, a.figure), cmp.Compare(a.sess.Room, b.sess.Room))
		})
		best = best[:min(len(best), p.Limit)]
	}
	visible.Scan(p.Prefix, "", func(sess *fsm.Session) bool {
		best = append(best, ranked{sess, s.figure(sess, figure)})
		if len(best) == 2*p.Limit {
			trim()
		}
		return true
	})
	trim()
	rooms := make([]*fsm.Session, len(best))
	for i := range best {
		rooms[i] = best[i].sess
	}
	return rooms
}
