package rooms

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/fsm"
)

// defaultHistory is how many events a page of history has, unless the request says otherwise.
const defaultHistory = 100

// GetHistory answers GET …/history with the latest puts and deletes that this node's ring has, or with all that an
// observer would have got. It is for backends: a user may not have had the right to read a value while it was there.
func (s *Handlers) GetHistory(c *gin.Context, in *web.Input) error {
	store, key := optionalName(in, "store", protocol.BadStore), optionalName(in, "key", protocol.BadKey)
	if key != "" {
		store = cmp.Or(store, protocol.DefaultStore)
	}
	limit, _ := in.Number("limit", 1, protocol.MaxPage)
	before, _ := in.Number("before", 1, protocol.MaxNumber-1)
	all := in.Flag("all")
	x, err := s.front.SessionForRead(in, s.front.OnlyBackends(in, true))
	if err != nil {
		return err
	}
	upTo := x.View.Rev()
	if before > 0 {
		upTo = min(upTo, uint64(before-1))
	}
	filter := fsm.HistoryFilter{Store: store, Key: key, All: all}
	page := historyPage{floor: x.LastEventRev}
	if ring := s.node.Ring(x.Room); ring != nil && ring.Session() == x.ID {
		page = latestEvents(ring, upTo, int(cmp.Or(limit, defaultHistory)), filter)
	}
	return in.AnswerLarge(x.View.Rev(), page.size, func(b []byte) []byte {
		b = append(b, `{"events":[`...)
		for i, e := range page.events {
			if i > 0 {
				b = append(b, ',')
			}
			if b = protocol.AppendEvent(b, e); all {
				b = append(appendCircumstances(b[:len(b)-1], e, page.previous[e]), '}')
			}
		}
		whole := page.floor < x.StartedRev
		b = strconv.AppendBool(append(b, `],"whole":`...), whole)
		if all && !whole {
			b = protocol.AppendNumber(b, "forgotten", page.floor)
		}
		if page.next > 0 {
			b = protocol.AppendNumber(b, "next", page.next)
		}
		return append(b, '}')
	})
}

// appendCircumstances appends the members of an event that watchers do not get, because they see it happen.
func appendCircumstances(b []byte, e *fsm.Event, previous []byte) []byte {
	switch e.Type {
	case fsm.EventPut, fsm.EventDelete:
		if previous != nil {
			b = protocol.AppendRaw(b, "previous", previous)
		}
	case fsm.EventLock, fsm.EventPeer, fsm.EventSession, fsm.EventMessageDeleted:
		b = protocol.AppendBy(protocol.AppendName(b, "by"), e.By)
		b = protocol.AppendTime(protocol.AppendName(b, "at"), e.At)
		b = protocol.AppendText(b, "user", e.Owner.Subject)
		b = protocol.AppendText(b, "denied", e.Denied.String())
	}
	return b
}

// historyPage has the latest events that a request wants, the oldest first.
type historyPage struct {
	events   []*fsm.Event
	previous map[*fsm.Event][]byte // the values that they have replaced, as far as the ring has them
	size     int                   // estimates the bytes of the response
	next     uint64                // the events before this revision are left out; 0 if none is
	floor    uint64                // the newest revision that the node has forgotten
}

// latestEvents reads a ring backwards until a page is full. It does not cut a transaction, so the page may have more
// than limit events.
func latestEvents(ring *fsm.Ring, upTo uint64, limit int, filter fsm.HistoryFilter) historyPage {
	const eventHead = 320 // as in EncodeFrame
	p := historyPage{previous: map[*fsm.Event][]byte{}}
	var last *fsm.Frame
	for f, i := range ring.Backward(upTo, filter) {
		if f != last && (len(p.events) >= limit || p.size > protocol.MaxPageBytes) {
			p.next = last.Rev
			break
		}
		e := f.Events[i]
		if filter.All {
			p.previous[e] = ring.PreviousValue(f, i)
		}
		p.events, last = append(p.events, e), f
		p.size += eventHead + len(e.Key) + len(e.Data) + len(p.previous[e])
		if e.Entry != nil {
			p.size += len(e.Entry.Value)
		} else if e.Peer != nil {
			p.size += protocol.WhoBytes + len(e.Peer.Data)
		}
	}
	slices.Reverse(p.events)
	p.floor = ring.Floor() // comes last, because frames may have been dropped meanwhile
	return p
}

// optionalName takes a query parameter that is a name, "" if it is absent.
func optionalName(in *web.Input, parameter string, bad func(string) string) string {
	name, ok := in.Text(parameter)
	if wrong := bad(name); ok && wrong != "" {
		in.Refuse(parameter, "%s", wrong)
	}
	return name
}
