package rooms

import (
	"context"
	"iter"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/watch"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/fsm"
)

// ServePrefixEvents answers GET /v1/events with the state and the events of all rooms whose names have a prefix.
func (s *Handlers) ServePrefixEvents(c *gin.Context) {
	if err := s.servePrefixEvents(c); err != nil {
		s.front.RefuseEvents(c, err)
	}
}

// servePrefixEvents returns an error only if the stream has not begun.
func (s *Handlers) servePrefixEvents(c *gin.Context) error {
	in, who := s.front.NewInput(c), s.front.SenderOf(c.Request)
	rooms := roomsOf(in, who)
	req := watch.PrefixRequest{Rooms: rooms, Filters: filters(in), LastID: lastEventText(in)}
	if err := in.Done(); err != nil {
		return err
	}
	if err := s.mayFollow(c, in, rooms); err != nil {
		return err
	}
	done, err := s.hub.BeginPrefixStream(in.Remote, req.LastID != "")
	if err != nil {
		return err
	}
	defer done()
	req.By, req.Remote = who.OutsideRooms(in.Remote.Addr), in.Remote
	e := &prefixEventStream{eventStream: s.newEventStream(c, rooms.prefix+"*", req.By, in.Remote.Addr)}
	if who.HasToken() {
		_, _, e.expires = who.Describe()
	}
	if code, reason := s.hub.Add(e, e.from); code != 0 {
		return wire.Errorf(wire.Unavailable, "%s; use another one", reason)
	}
	defer s.hub.Remove(e, e.from)
	web.BeginEvents(c.Writer)
	req.Work = &e.work
	stream := s.hub.NewPrefixStream(req, e)
	defer stream.Close()
	e.follow(c.Request.Context(), stream, func(took time.Duration) time.Duration {
		return s.limits.Throttle.Request(e.from, req.By.Address, took, 0)
	})
	return nil
}

// mayFollow refuses all but backends. Its linearizable read also waits for the revisions of the reader's id.
func (s *Handlers) mayFollow(c *gin.Context, in *web.Input, rooms prefixRooms) error {
	who := s.front.SenderOf(c.Request)
	if !who.IsBackend() {
		return wire.Errorf(wire.Forbidden, "only servers and operators may watch several rooms in one stream").
			With("action", "list")
	}
	if len(rooms.patterns) == 0 {
		return wire.Errorf(wire.Forbidden, "the token is for no room with this prefix").With("action", "room")
	}
	s.front.ExemptBackend(in)
	if bad := in.Remote.MayRead(); bad != nil {
		return bad
	}
	if _, err := s.node.Read(c.Request.Context()); err != nil {
		return err
	}
	return s.svc.NotRevoked(c.Request.Context(), who)
}

// stepper is what follow needs of a watch.PrefixStream.
type stepper interface {
	Step() (more bool, _ error)
	Bookmark() error
}

// follow sends until the reader disconnects or the stream is ended. The reader pays for the work, because it has chosen
// how many rooms there are: charge returns how long it must rest.
func (e *prefixEventStream) follow(ctx context.Context, stream stepper, charge func(time.Duration) time.Duration) {
	for {
		e.work.Start()
		more, err := stream.Step()
		if err != nil || e.bookmarkIsDue() && stream.Bookmark() != nil || e.writeGathered() != nil || e.flush() != nil {
			return // the reader reconnects, and learns then if it may not
		}
		woken := e.wakeups
		var rested <-chan time.Time
		if wait := charge(e.work.Lap()); wait > 0 {
			woken, rested = nil, time.After(wait)
		} else if more {
			e.Wake(nil)
		}
		select {
		case <-woken:
		case <-rested:
		case <-ctx.Done():
			return
		case <-e.stop:
			return
		}
	}
}

// prefixEventStream is the connection of a watch.PrefixStream. The hub knows it under the pattern of its rooms, which
// is the name of no room.
type prefixEventStream struct {
	*eventStream
	expires  time.Time // of the token; zero without one
	gathered *[]byte   // frames that are not written yet; nil if there are none
}

// Event gathers small frames, because net/http would make a system call for every 4 KiB of a first copy.
func (e *prefixEventStream) Event(id []byte, size int, parts iter.Seq[[]byte]) error {
	if size > limit.OutboxBytes {
		if err := e.writeGathered(); err != nil {
			return err
		}
		return e.eventStream.Event(id, size, parts)
	}
	if e.gathered == nil {
		e.gathered = limit.TakeBuffer(2 * limit.OutboxBytes)
	}
	b := appendEventHead(*e.gathered, id)
	for part := range parts {
		b = append(b, part...)
	}
	*e.gathered = append(b, "\n\n"...)
	if len(b) < limit.OutboxBytes {
		return nil
	}
	return e.writeGathered()
}

func (e *prefixEventStream) writeGathered() error {
	buf := e.gathered
	if buf == nil {
		return nil
	}
	e.gathered = nil
	defer limit.GiveBuffer(buf, *buf)
	defer e.work.Wrote(time.Now(), len(*buf))
	e.postponeBookmark()
	return e.write(*buf)
}

// Tick also ends the stream when its token has expired, because it gives access to rooms that are yet to start.
func (e *prefixEventStream) Tick(t watch.TickInfo) {
	if !e.expires.IsZero() && t.Now.After(e.expires) {
		e.Drain()
	}
	e.eventStream.Tick(t)
}

func (e *prefixEventStream) bookmarkIsDue() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	due := e.bookmark
	e.bookmark = false
	return due
}

// prefixRooms are the rooms that have a prefix and that a token covers. It implements watch.Rooms.
type prefixRooms struct {
	prefix   string
	patterns []string // as in VisibleRooms, and narrowed to the prefix
}

// roomsOf takes ?prefix=.
func roomsOf(in *web.Input, who *service.Principal) prefixRooms {
	var r prefixRooms
	r.prefix, _ = in.Text("prefix")
	if !protocol.ValidPattern(r.prefix + "*") {
		in.Refuse("prefix", "must be the beginning of a room's name, without *")
	}
	if !who.IsBackend() {
		return r
	}
	for _, p := range who.Patterns() {
		if strings.HasPrefix(p, r.prefix) {
			r.patterns = append(r.patterns, p)
		} else if protocol.IsPrefix(p) && strings.HasPrefix(r.prefix, p[:len(p)-1]) {
			r.patterns = append(r.patterns, r.prefix+"*")
		}
	}
	return r
}

func (r prefixRooms) String() string { return strings.Join(r.patterns, "\n") }

func (r prefixRooms) Has(room string) bool {
	return strings.HasPrefix(room, r.prefix) && protocol.MatchesAny(r.patterns, room)
}

func (r prefixRooms) Scan(v *fsm.View, after string, f func(*fsm.Session) bool) {
	visible := VisibleRooms{View: v, Patterns: r.patterns}
	visible.Scan(r.prefix, after, f)
}
