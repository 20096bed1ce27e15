package api

import (
	"fmt"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/client/wire"
	"conclave/cluster"
	"conclave/fsm"
)

// eventStream is one stream of Server-Sent Events: the stream of an observer, without requests. Its only
// goroutine is the handler's.
type eventStream struct {
	room    string
	user    string
	from    netip.Addr
	pace    *Pace
	stream  *stream
	w       http.ResponseWriter
	ctl     *http.ResponseController
	wakeups chan struct{} // has an item when there may be something to send
	stop    chan struct{} // closed by drain

	mu        sync.Mutex
	lastWrite int64 // Unix ms; when the last frame with a revision was sent
	bookmark  bool
	ended     bool
	inbox     inbox
}

// position is the id of an event: the session, "" if the room had none yet, and the revision that the reader has
// reached with it. A browser that reconnects sends the last one that it got.
type position struct {
	session string
	rev     uint64
	bare    bool // the id was only a revision, which is of the session that was live then
}

// serveEvents answers GET …/events: each event has one frame of docs/api.md, "WebSocket".
func (s *Server) serveEvents(c *gin.Context) {
	in := s.newInput(c)
	room, want, fs := in.room(), in.session(), in.filters()
	last := in.lastEventID()
	err := in.done()
	var by fsm.Caller
	if err == nil {
		by, err = s.caller(c.Request, room, "")
	}
	if err == nil {
		err = s.checkSession(c, &by, room, want, fs)
	}
	if bad := in.remote.mayRead(); err == nil && bad != nil {
		err = bad
	}
	if err != nil {
		s.refuseEvents(c, err)
		return
	}
	e := &eventStream{
		user: by.User, from: in.remote.addr,
		room: room, pace: &s.hub.pace, w: c.Writer, ctl: http.NewResponseController(c.Writer),
		wakeups: make(chan struct{}, 1), stop: make(chan struct{}), lastWrite: time.Now().UnixMilli(),
	}
	from := s.clientAddress(c.Request)
	if code, reason := s.hub.add(e, from); code != 0 {
		s.refuseEvents(c, wire.Errorf(wire.Unavailable, "%s; use another one", reason))
		return
	}
	defer s.hub.remove(e, from)
	beginEvents(c.Writer)
	e.stream = s.stream(room, e, &e.inbox, in.remote, by)
	defer e.stream.watch(nil)
	// An error means that the reader is gone or too slow. There is nobody to tell.
	if err := e.begin(fs, last); err == nil {
		e.serve(c.Request.Context().Done())
	}
}

func beginEvents(w http.ResponseWriter) {
	h := w.Header()
	h.Set("Content-Type", "text/event-stream")
	h.Set("Cache-Control", "no-store")
	h.Set("X-Accel-Buffering", "no") // otherwise nginx buffers events
	w.WriteHeader(http.StatusOK)
}

// refuseEvents answers a stream that does not begin. A browser's EventSource gives up for good after any status but
// 200. If a later attempt may succeed, it gets a stream without events, which says when to connect again.
func (s *Server) refuseEvents(c *gin.Context, err error) {
	e := wireError(err)
	if e.Retry != wire.RetrySafe || c.GetHeader("Accept") != "text/event-stream" {
		s.fail(c, err)
		return
	}
	beginEvents(c.Writer)
	fmt.Fprintf(c.Writer, "retry: %d\n\n", retryAfter)
}

// checkSession waits until this node is up to date. It refuses the request if the caller may not watch the room, or if
// the session want is not the live one.
func (s *Server) checkSession(
	c *gin.Context, by *fsm.Caller, room, want string, fs filters,
) error {
	v, err := s.node.Read(c.Request.Context())
	if err != nil {
		return err
	}
	x, err := s.sightOf(v, room, by)
	if err == nil {
		err = observe(&x)
	}
	if err == nil {
		err = fs.mayWatch(&x)
	}
	if err != nil {
		return err
	}
	if want != "" {
		if _, err := liveSession(v, room, want); err != nil {
			return err
		}
	}
	return nil
}

// filters takes the filters of a query: key, store, type, topic. Without any of them everything passes.
func (in *input) filters() filters {
	f := filter{keys: in.list("key"), topics: in.list("topic")}
	if store, ok := in.text("store"); ok {
		if wrong := badStore(store); wrong != "" {
			in.refuse("store", "%s", wrong)
		}
		f.store = store
	}
	in.checkPatterns("key", f.keys)
	in.checkPatterns("topic", f.topics)
	for _, name := range in.list("type") {
		t := typeOf(fsm.EventType(name))
		if t == 0 {
			in.refuse("type", "there is no event type %q; use put, delete, lock, peer, message or session", name)
		}
		f.types |= t
	}
	f.complete()
	f.check(in.refuse, "key", "topic")
	fs := filters{f}
	if bad := fs.fits(); bad != nil && in.fault.err == nil {
		in.fault.err = bad
	}
	return fs
}

func (in *input) checkPatterns(name string, patterns []string) {
	for _, p := range patterns {
		if !validPattern(p) {
			in.refuse(name, "%q must be a name, or a prefix followed by *", p)
		}
	}
}

// lastEventID takes the position after which the reader continues, nil without one. A browser sends the header when it
// reconnects, and the parameter is then older. An id that is not of this server is the position of no session: an
// EventSource gives up after an error, so the stream begins with a reset instead.
func (in *input) lastEventID() *position {
	id, _ := in.text("last_event_id")
	if header, ok := in.header("Last-Event-ID"); ok && header != "" {
		id = header
	}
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

// begin sends the start of the stream: the missed events after last, or a snapshot.
func (e *eventStream) begin(fs filters, last *position) error {
	st := e.stream
	if last == nil {
		return st.add(fs, 0, func(*fsm.View, *fsm.Session) error { return nil })
	}
	if _, live, _ := st.view(); last.bare && live != nil && last.rev >= live.StartedRev {
		last.session = live.ID
	}
	if st.resume(last.session, last.rev) {
		st.watch(fs)
		_, _, err := st.follow()
		return err
	}
	why := resetSession
	if _, live, _ := st.view(); live != nil && live.ID == last.session {
		why = resetCompacted
	}
	st.watch(fs)
	return st.reset(why, 0)
}

// serve sends events until the reader disconnects or the node closes.
func (e *eventStream) serve(gone <-chan struct{}) {
	st := e.stream
	for {
		e.mu.Lock()
		bookmark, messages := e.bookmark, e.inbox.take()
		e.bookmark = false
		e.mu.Unlock()
		v, session, err := st.follow()
		if err == nil {
			messages, err = st.sendEphemeral(messages, v, session)
		}
		if err != nil {
			return
		}
		e.mu.Lock()
		e.inbox.waiting.Return(messages)
		e.mu.Unlock()
		if bookmark && st.bookmark() != nil || st.rights.isOver() {
			return
		}
		if e.ctl.Flush() != nil {
			return
		}
		select {
		case <-e.wakeups:
		case <-gone:
			return
		case <-e.stop:
			return
		}
	}
}

// frame writes one event; it makes eventStream a sink. The bytes are written in pieces, so that drain ends a long one.
func (e *eventStream) frame(rev uint64, payload []byte) error {
	buf := takeBuffer(0)
	b := *buf
	if rev != 0 {
		b = append(append(append(b, "id: "...), e.stream.session...), '.')
		b = append(strconv.AppendUint(b, rev, 10), '\n')
	}
	b = append(append(append(b, "data: "...), payload...), '\n', '\n')
	defer giveBuffer(buf, b)
	for len(b) > 0 {
		select {
		case <-e.stop:
			return errClosing
		default:
		}
		piece := b[:min(len(b), outboxBytes)]
		b = b[len(piece):]
		if _, err := e.w.Write(piece); err != nil {
			return err
		}
	}
	if rev != 0 { // ephemeral messages do not delay a bookmark
		e.mu.Lock()
		defer e.mu.Unlock()
		e.lastWrite = time.Now().UnixMilli()
	}
	return nil
}

// The methods of watcher follow.

func (e *eventStream) watchedRoom() string { return e.room }

func (e *eventStream) wake([]roomChange) {
	select {
	case e.wakeups <- struct{}{}:
	default:
	}
}

func (e *eventStream) offer(b *cluster.Burst, m *metrics) {
	if e.inbox.wants.Load() == nil {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.inbox.put(b, "", m) {
		e.wake(nil)
	}
}

func (e *eventStream) tick(t tickInfo) {
	if t.leaderless {
		e.drain()
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if t.now.UnixMilli()-e.lastWrite >= e.pace.Ping.Milliseconds()*7/10 {
		e.bookmark = true
		e.wake(nil)
	}
}

// drain ends the stream. Its reader reconnects to another node.
func (e *eventStream) drain() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.ended {
		e.ended = true
		close(e.stop)
	}
}

// kill ends the stream and makes a write that blocks fail at once.
func (e *eventStream) kill() {
	e.drain()
	_ = e.ctl.SetWriteDeadline(time.Now()) // fails only if the connection is closed
}

// origin implements watcher.
func (e *eventStream) origin() (user string, from netip.Addr) { return e.user, e.from }
