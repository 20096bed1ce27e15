package rooms

import (
	"iter"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/limit"
	"conclave/api/internal/metrics"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/watch"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/cluster"
	"conclave/fsm"
)

// eventStream is one stream of Server-Sent Events: the stream of an observer, without requests. Its only
// goroutine is the handler's.
type eventStream struct {
	room    string
	by      fsm.Caller
	from    netip.Addr
	pace    *protocol.Pace
	stream  *watch.Stream
	w       http.ResponseWriter
	ctl     *http.ResponseController
	wakeups chan struct{} // has an item when there may be something to send
	stop    chan struct{} // closed by drain
	work    limit.Stopwatch

	mu        sync.Mutex
	lastWrite int64 // Unix ms; when the last frame with a revision was sent
	bookmark  bool
	ended     bool
	inbox     watch.Inbox
}

// position is the id of an event: the session, "" if the room had none yet, and the revision that the reader has
// reached with it. A browser that reconnects sends the last one that it got.
type position struct {
	session string
	rev     uint64
	bare    bool // the id was only a revision, which is of the session that was live then
}

// ServeEvents answers GET …/events: each event has one frame of docs/websocket.md, "WebSocket".
func (s *Handlers) ServeEvents(c *gin.Context) {
	in := s.front.NewInput(c)
	room, want, fs := in.Room(), in.Session(), filters(in)
	last := lastEventID(in)
	err := in.Done()
	var by fsm.Caller
	if err == nil {
		by, err = s.front.Caller(c.Request, room, "")
	}
	if err == nil {
		err = s.checkSession(c, &by, room, want, fs)
	}
	if bad := in.Remote.MayRead(); err == nil && bad != nil {
		err = bad
	}
	if err != nil {
		s.front.RefuseEvents(c, err)
		return
	}
	e := s.newEventStream(c, room, by, in.Remote.Addr)
	from := s.limits.ClientAddress(c.Request)
	if code, reason := s.hub.Add(e, from); code != 0 {
		s.front.RefuseEvents(c, wire.Errorf(wire.Unavailable, "%s; use another one", reason))
		return
	}
	defer s.hub.Remove(e, from)
	web.BeginEvents(c.Writer)
	e.stream = s.hub.NewStream(room, e, &e.inbox, in.Remote, by)
	e.stream.Work = &e.work
	e.stream.SetOptions(watch.Options{}, e)
	defer e.stream.Close()
	e.work.Start()
	// An error means that the reader is gone or too slow. There is nobody to tell.
	err = e.begin(fs, last)
	if s.limits.Throttle.Request(from, by.Address, e.work.Lap(), 0); err == nil {
		e.serve(c.Request.Context().Done())
	}
}

func (s *Handlers) newEventStream(c *gin.Context, room string, by fsm.Caller, from netip.Addr) *eventStream {
	return &eventStream{
		by: by, from: from,
		room: room, pace: &s.hub.Pace, w: c.Writer, ctl: http.NewResponseController(c.Writer),
		wakeups: make(chan struct{}, 1), stop: make(chan struct{}), lastWrite: time.Now().UnixMilli(),
	}
}

// checkSession waits until this node is up to date. It refuses the request if the caller may not watch the room, or if
// the session want is not the live one.
func (s *Handlers) checkSession(
	c *gin.Context, by *fsm.Caller, room, want string, fs protocol.Filters,
) error {
	v, err := s.node.Read(c.Request.Context())
	if err != nil {
		return err
	}
	x, err := s.svc.SightOf(v, room, by)
	if err == nil {
		err = service.Observe(&x)
	}
	if err == nil {
		err = service.MayWatch(fs, &x)
	}
	if err != nil {
		return err
	}
	if want != "" {
		if _, err := protocol.LiveSession(v, room, want); err != nil {
			return err
		}
	}
	return nil
}

// filters takes the filters of a query: key, store, type, topic. Without any of them everything passes.
func filters(in *web.Input) protocol.Filters {
	f := keyFilter(in)
	f.Topics = in.List("topic")
	checkPatterns(in, "topic", f.Topics)
	for _, name := range in.List("type") {
		t := protocol.TypeOf(fsm.EventType(name))
		if t == 0 {
			in.Refuse("type", "there is no event type %q; use put, delete, lock, peer, message or session", name)
		}
		f.Types |= t
	}
	f.Complete()
	f.Check(in.Refuse, "key", "topic")
	fs := protocol.Filters{f}.AskForKept(in.Flag("kept"), in.Number)
	if bad := fs.Fits(); bad != nil && in.Fault.Err == nil {
		in.Fault.Err = bad
	}
	return fs
}

// keyFilter takes ?key= and ?store=.
func keyFilter(in *web.Input) protocol.Filter {
	f := protocol.Filter{Keys: in.List("key")}
	if store, ok := in.Text("store"); ok {
		if wrong := protocol.BadStore(store); wrong != "" {
			in.Refuse("store", "%s", wrong)
		}
		f.Store = store
	}
	checkPatterns(in, "key", f.Keys)
	return f
}

func checkPatterns(in *web.Input, name string, patterns []string) {
	for _, p := range patterns {
		if !protocol.ValidPattern(p) {
			in.Refuse(name, "%q must be a name, or a prefix followed by *", p)
		}
	}
}

// lastEventID takes the position after which the reader continues, nil without one. A browser sends the header when it
// reconnects, and the parameter is then older. An id that is not of this server is the position of no session: an
// EventSource gives up after an error, so the stream begins with a reset instead.
func lastEventID(in *web.Input) *position {
	id := lastEventText(in)
	if id == "" {
		return nil
	}
	if n, err := strconv.ParseUint(id, 10, 64); err == nil {
		return &position{rev: n, bare: true}
	}
	session, rev, _ := strings.Cut(id, ".")
	n, err := strconv.ParseUint(rev, 10, 64)
	if err != nil {
		return &position{}
	}
	return &position{session: session, rev: n}
}

func lastEventText(in *web.Input) string {
	id, _ := in.Text("last_event_id")
	if header, ok := in.Header("Last-Event-ID"); ok && header != "" {
		id = header
	}
	return id
}

// begin sends the start of the stream: the missed events after last, or a snapshot.
func (e *eventStream) begin(fs protocol.Filters, last *position) error {
	st := e.stream
	if last == nil {
		return st.Add(fs, 0, func(*fsm.View, *fsm.Session) error { return nil })
	}
	if _, live, _ := st.View(); last.bare && live != nil && last.rev >= live.StartedRev {
		last.session = live.ID
	}
	if st.Resume(last.session, last.rev) {
		st.Watch(fs)
		_, _, err := st.Follow()
		return err
	}
	why := protocol.ResetSession
	if _, live, _ := st.View(); live != nil && live.ID == last.session {
		why = protocol.ResetCompacted
	}
	st.Watch(fs)
	return st.Reset(why)
}

// serve sends events until the reader disconnects or the node closes.
func (e *eventStream) serve(gone <-chan struct{}) {
	st := e.stream
	for {
		e.work.Start()
		e.mu.Lock()
		bookmark, messages := e.bookmark, e.inbox.Take()
		e.bookmark = false
		e.mu.Unlock()
		v, session, err := st.FollowDue(true)
		if err == nil {
			messages, err = st.SendEphemeral(messages, v, session)
		}
		if err != nil {
			return
		}
		e.mu.Lock()
		e.inbox.Return(messages)
		e.mu.Unlock()
		if bookmark && st.Bookmark() != nil || st.Rights.PeerIsGone() {
			return
		}
		if e.flush() != nil {
			return
		}
		st.ChargeAuthor(e.work.Lap())
		select {
		case <-e.wakeups:
		case <-gone:
			return
		case <-e.stop:
			return
		}
	}
}

func (e *eventStream) flush() error {
	defer e.work.Wrote(time.Now(), 0)
	return e.ctl.Flush()
}

// Frame writes one event; it makes eventStream a sink.
func (e *eventStream) Frame(rev uint64, payload []byte) error {
	return e.FrameInParts(rev, len(payload), func(yield func([]byte) bool) { yield(payload) })
}

// FrameInParts writes one event without copying it: many watchers may be sent the same bytes.
func (e *eventStream) FrameInParts(rev uint64, size int, parts iter.Seq[[]byte]) error {
	var id []byte
	if rev != 0 {
		id = strconv.AppendUint(append([]byte(e.stream.Session), '.'), rev, 10)
	}
	return e.Event(id, size, parts)
}

// Event writes one event, with an id unless that is nil.
func (e *eventStream) Event(id []byte, size int, parts iter.Seq[[]byte]) error {
	defer e.work.Wrote(time.Now(), size)
	if err := e.write(appendEventHead(make([]byte, 0, len("id: \ndata: ")+len(id)), id)); err != nil {
		return err
	}
	for part := range parts {
		if err := e.write(part); err != nil {
			return err
		}
	}
	if err := e.write([]byte("\n\n")); err != nil {
		return err
	}
	if id != nil { // ephemeral messages do not delay a bookmark
		e.postponeBookmark()
	}
	return nil
}

func appendEventHead(b, id []byte) []byte {
	if id != nil {
		b = append(append(append(b, "id: "...), id...), '\n')
	}
	return append(b, "data: "...)
}

func (e *eventStream) postponeBookmark() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.lastWrite = time.Now().UnixMilli()
}

// write writes in pieces, so that drain ends a long event.
func (e *eventStream) write(b []byte) error {
	for piece := range slices.Chunk(b, limit.OutboxBytes) {
		select {
		case <-e.stop:
			return watch.ErrClosing
		default:
		}
		if _, err := e.w.Write(piece); err != nil {
			return err
		}
	}
	return nil
}

// The methods of watcher follow.

func (e *eventStream) WatchedRoom() string { return e.room }

func (e *eventStream) Wake([]watch.RoomChange) {
	select {
	case e.wakeups <- struct{}{}:
	default:
	}
}

func (e *eventStream) Offer(b *cluster.Burst, m *metrics.Set) {
	if e.inbox.Wants.Load() == nil {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.inbox.Put(b, "", m) {
		e.Wake(nil)
	}
}

func (e *eventStream) Tick(t watch.TickInfo) {
	if t.Leaderless {
		e.Drain()
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if t.Now.UnixMilli()-e.lastWrite >= e.pace.StreamPing().Milliseconds()*7/10 {
		e.bookmark = true
		e.Wake(nil)
	}
}

// Drain ends the stream. Its reader reconnects to another node.
func (e *eventStream) Drain() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.ended {
		e.ended = true
		close(e.stop)
	}
}

// Kill ends the stream and makes a write that blocks fail at once.
func (e *eventStream) Kill() {
	e.Drain()
	_ = e.ctl.SetWriteDeadline(time.Now()) // fails only if the connection is closed
}

// Origin implements watcher.
func (e *eventStream) Origin() (by fsm.Caller, from netip.Addr) { return e.by, e.from }
