package rooms

import (
	"cmp"
	"math"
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
	frames, floor := keptFrames(s.node.Ring(x.Room), x.Session, upTo)
	wanted := func(e *fsm.Event) bool {
		return (all && e.For(nil) || isChange(e)) && (store == "" || e.Store == store) && (key == "" || e.Key == key)
	}
	var previous map[*fsm.Event][]byte
	if all {
		previous = previousValues(frames)
	}
	events, size, next := latestEvents(frames, int(cmp.Or(limit, defaultHistory)), wanted, previous)
	return in.AnswerLarge(x.View.Rev(), size, func(b []byte) []byte {
		b = append(b, `{"events":[`...)
		for i, e := range events {
			if i > 0 {
				b = append(b, ',')
			}
			if b = protocol.AppendEvent(b, e); all {
				b = append(appendCircumstances(b[:len(b)-1], e, previous[e]), '}')
			}
		}
		whole := floor < x.StartedRev
		b = strconv.AppendBool(append(b, `],"whole":`...), whole)
		if all && !whole {
			b = protocol.AppendNumber(b, "forgotten", floor)
		}
		if next > 0 {
			b = protocol.AppendNumber(b, "next", next)
		}
		return append(b, '}')
	})
}

func isChange(e *fsm.Event) bool { return e.Type == fsm.EventPut || e.Type == fsm.EventDelete }

// previousValues returns the value before each put and delete, as far as the frames have it.
func previousValues(frames []*fsm.Frame) map[*fsm.Event][]byte {
	previous, values := map[*fsm.Event][]byte{}, map[[2]string][]byte{}
	for _, f := range frames {
		for _, e := range f.Events {
			if !isChange(e) {
				continue
			}
			at := [2]string{e.Store, e.Key}
			previous[e], values[at] = values[at], nil
			if e.Type == fsm.EventPut {
				values[at] = e.Entry.Value
			}
		}
	}
	return previous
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
	}
	return b
}

// keptFrames returns the frames of a session up to a revision, and the newest revision that is forgotten.
func keptFrames(ring *fsm.Ring, sess *fsm.Session, upTo uint64) (frames []*fsm.Frame, floor uint64) {
	if ring == nil || ring.Session() != sess.ID {
		return nil, sess.LastEventRev
	}
	for ok := false; !ok; { // again if a frame is dropped between the two calls
		floor = ring.Floor()
		frames, _, ok = ring.After(floor, upTo, math.MaxInt)
	}
	return frames, floor
}

// latestEvents returns the last events that are wanted, oldest first, and about their size with the previous values. It
// does not cut a transaction, so there may be more than limit. If it leaves some out, they are those before the
// revision next.
func latestEvents(
	frames []*fsm.Frame, limit int, wanted func(*fsm.Event) bool, previous map[*fsm.Event][]byte,
) (events []*fsm.Event, size int, next uint64) {
	const eventHead = 320 // as in EncodeFrame
collect:
	for _, f := range slices.Backward(frames) {
		full := len(events) >= limit || size > protocol.MaxPageBytes
		for _, e := range slices.Backward(f.Events) {
			if !wanted(e) {
				continue
			}
			if full {
				next = events[len(events)-1].Rev
				break collect
			}
			events = append(events, e)
			if size += eventHead + len(e.Key) + len(e.Data) + len(previous[e]); e.Entry != nil {
				size += len(e.Entry.Value)
			} else if e.Peer != nil {
				size += protocol.WhoBytes + len(e.Peer.Data)
			}
		}
	}
	slices.Reverse(events)
	return events, size, next
}

// optionalName takes a query parameter that is a name, "" if it is absent.
func optionalName(in *web.Input, parameter string, bad func(string) string) string {
	name, ok := in.Text(parameter)
	if wrong := bad(name); ok && wrong != "" {
		in.Refuse(parameter, "%s", wrong)
	}
	return name
}
