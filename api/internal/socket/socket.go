package socket

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/gorilla/websocket"

	"conclave/api/internal/limit"
	"conclave/api/internal/metrics"
	"conclave/api/internal/service"
	"conclave/api/internal/watch"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/cluster"
	"conclave/fsm"
)

// lingerTime is how long a client may take to answer a close frame. Until then the server reads on and
// drops what arrives: closing at once could discard the close frame before the client has read it.
const lingerTime = 5 * time.Second

// busyTime is how long a socket works at most before other goroutines have their turn. One client can have hundreds of
// requests in a row, and Go would let each such socket keep a processor for 10 ms from the goroutines that write the
// log.
const busyTime = 200 * time.Microsecond

// upgrader needs no write buffer for each socket: gorilla writes only control frames here, and these are
// rare.
var upgrader = websocket.Upgrader{
	ReadBufferSize:  1024,
	WriteBufferPool: &sync.Pool{},
	CheckOrigin:     func(*http.Request) bool { return true }, // refused with a close code instead
	Error: func(w http.ResponseWriter, r *http.Request, _ int, reason error) {
		web.WriteProblem(w, web.BadUpgrade(r, reason))
	},
}

// Socket is one WebSocket connection. Its reader goroutine owns the requests and their order. Its writer
// runs in a shift, only while there is something to write; it owns the outbox and the stream. mu guards what
// both use. No socket waits for another one, and the goroutine that applies the log waits for none.
type Socket struct {
	handler *Handler
	hub     *watch.Hub
	ws      *websocket.Conn
	room    string
	token   service.SealedToken // of the upgrade request
	local   bool                // it needs none: see OnThisMachine

	remote limit.Remote
	lane   service.Lane
	since  time.Time

	lastActivity atomic.Int64 // Unix ms; when the client last sent or took something
	sender       ephemeralSender

	reader, writer work

	// Owned by the reader. Hello sets them before other goroutines can see the socket's peer.
	helloDone       bool
	who             *service.Principal // of the hello
	caller          fsm.Caller         // its peer is set with mu, before joined
	session         string
	client          string
	quota           limit.Quota // of the session, if this is a peer
	helloID         uint64      // id of the request hello
	newKey          string      // hash of the resume key that the hello has made, "" if it has resumed a peer
	forgetsRepeats  bool        // see mustRepeat
	helloBucket     limit.Level // bounds the rate of hellos
	greeting        bool        // the answer to a join is on its way: see noteGreeted
	lastID          uint64
	reserved        int // bytes of OpenBytes that are for a large message which is being read
	clientCloseCode int // close code that the client sent, 0 for none

	// Owned by the writer.
	out         Outbox
	stream      *watch.Stream // nil before hello
	takenOverAt time.Time     // when the log first named another connection of this client as the peer's

	mu           sync.Mutex
	changed      sync.Cond // signals a change of any field below
	tasks        int       // the writer and goroutines of start that have not ended
	writing      bool      // the writer is one of the tasks
	hasWork      bool      // the writer must look for something to write
	watching     bool      // the stream has filters, or may get some in the present round
	queue        []Item    // written in this order
	known        bool      // a hello came with a valid token, or needed none
	stranger     bool      // the token of a hello was refused
	entering     bool      // a hello has arrived, and the node is working on it
	joined       bool      // hello has been answered
	ending       bool      // the client has asked to end the session; the response must precede the close
	leaving      bool      // the client has asked to leave; the writer does not check the peer any more
	left         bool      // the log has removed the peer
	closeCode    int       // close code to send, 0 while the socket stays open
	closeText    string
	closed       bool                // the writer has stopped for good
	openRequests int                 // requests without an answer
	openBytes    int                 // of these requests
	taken        int                 // bytes that OpenBytes takes of the server's budget
	submitted    uint64              // writes submitted
	completed    uint64              // this many of the first writes have a result
	early        map[uint64]struct{} // later writes that have one, by their number: refused at once, for instance
	reads        []read              // in the order sent
	reading      bool                // runReads is running
	waits        map[uint64]*service.Wait
	queuesMoved  bool                // waits may have other places in their queues than the client knows
	placesDue    bool                // the writer is to tell the client
	placesAt     int64               // Unix ms; when placesDue was last set
	underWay     map[uint64]*Request // requests without an answer, by id; also acquires that wait
	unknown      map[uint64]struct{} // ids answered with unknown_outcome, which this connection may repeat
	pong         []byte              // payload of the client's ping, nil when it is answered
	ping         bool                // the writer is to send a ping
	lastPing     int64               // Unix ms
	bookmark     bool
	inbox        watch.Inbox
	lastWrite    int64 // Unix ms
}

// work measures what one goroutine of a socket does. Its calls to the node take ctx, so that their waits do not count.
type work struct {
	limit.Stopwatch
	ctx context.Context
}

// Item is one entry of the writer's queue. If answer is set, sending it completes a request of that
// weight. request is the request that it answers for good, if any.
type Item struct {
	Send    func() error
	answer  bool
	weight  int
	request *Request
}

// ServeSocket answers GET …/socket. The handler returns after the upgrade, so that net/http and gin can
// free what they hold for a request.
func (s *Handler) ServeSocket(c *gin.Context) {
	in := s.front.NewInput(c)
	room := in.Room()
	if err := in.Done(); err != nil {
		s.front.Fail(c, err)
		return
	}
	ws, err := upgrader.Upgrade(c.Writer, c.Request, nil)
	if err != nil {
		return // the upgrader has sent the error
	}
	k := &Socket{
		handler: s, hub: s.hub, ws: ws, room: room, token: service.Bearer(c.Request.Header), local: web.OnThisMachine(c),
		remote: s.limits.RemoteOf(c.Request),
		lane:   s.node.NewLane(), since: time.Now(), known: !s.svc.ChecksTokens(),
	}
	k.changed.L = &k.mu
	k.reader.ctx, k.writer.ctx = k.reader.In(s.hub.Ctx), k.writer.In(s.hub.Ctx)
	k.out = Outbox{Conn: ws.NetConn(), Stopped: k.isClosing, OnProgress: k.noteActivity, Work: &k.writer.Stopwatch}
	k.lastWrite = k.since.UnixMilli()
	k.lastActivity.Store(k.lastWrite)
	allowed := s.front.OriginAllowed(c.Request)
	if code, reason := s.hub.Add(k, k.remote.Addr); code != 0 {
		refuseSocket(ws, code, reason)
		return
	}
	if !allowed {
		k.closeWith(wire.CloseForbidden, "pages of this origin may not call this server; allow them with --cors-origin")
	}
	go k.runReader()
}

// RecoverPanic is deferred in every goroutine and callback of a connection. A panic there is logged as an
// internal error and ends this connection, but not the node.
func (k *Socket) recoverPanic() {
	if p := recover(); p != nil {
		err := fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		k.handler.svc.InternalError(err, "room", k.room)
		k.stopWriting(err)
	}
}

// refuseSocket closes a socket that the hub did not accept.
func refuseSocket(ws *websocket.Conn, code int, reason string) {
	deadline := time.Now().Add(time.Second)
	_ = ws.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(code, reason), deadline)
	_ = ws.SetReadDeadline(deadline)
	for {
		if _, _, err := ws.NextReader(); err != nil {
			_ = ws.Close()
			return
		}
	}
}

// noteActivity records that the client is alive.
func (k *Socket) noteActivity() { k.lastActivity.Store(time.Now().UnixMilli()) }

// Start runs f in a goroutine. finish waits for it.
func (k *Socket) Start(f func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.startLocked(f)
}

// startLocked is start for callers that hold mu.
func (k *Socket) startLocked(f func()) {
	k.tasks++
	go func() {
		defer k.taskDone()
		defer k.recoverPanic()
		f()
	}()
}

// taskDone counts one task less.
func (k *Socket) taskDone() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.tasks--
	k.changed.Broadcast()
}

// closeWith has the writer close the socket with a code, after it has written its queue. Only the first
// call has an effect.
func (k *Socket) closeWith(code int, text string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.closeCode == 0 {
		k.closeCode, k.closeText = code, text
		k.changed.Broadcast()
		k.wakeWriter()
	}
}

func (k *Socket) isClosing() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.closeCode != 0
}

// finish ends the socket after the reader has stopped: it detaches the peer, stops the writer and waits
// for all goroutines.
func (k *Socket) finish() {
	c := k.lastCommand()
	// Set the close code first: after the detach is applied, checkPeer would find that the peer is not this
	// socket's any more, and would choose another code.
	if k.clientCloseCode != 0 {
		k.closeWith(replyCode(k.clientCloseCode), "")
	}
	if c != nil {
		k.hub.CleanUp(k.lane, c)
	}
	if k.clientCloseCode != 0 {
		k.awaitClosed()
	}
	k.mu.Lock()
	k.closed = true
	if k.closeCode == 0 {
		k.closeCode = wire.CloseSlow // ends a long round of the writer
	}
	waits := k.waits
	k.waits = nil
	k.changed.Broadcast()
	k.mu.Unlock()
	_ = k.ws.Close()
	for _, w := range waits {
		w.Forget()
	}
	k.mu.Lock()
	for k.tasks > 0 {
		k.changed.Wait()
	}
	k.giveBack(k.openBytes)
	k.mu.Unlock()
	if k.stream != nil { // the writer has stopped, so this goroutine may use it
		k.stream.Close()
	}
	k.hub.Remove(k, k.remote.Addr)
}

// lastCommand is the command that ends the peer's attachment when its socket closes: leave if the client
// has asked for it, else detach. It is nil if the peer is not this socket's any more.
func (k *Socket) lastCommand() *fsm.Command {
	k.mu.Lock()
	peer := k.joined && !k.left && k.caller.Kind == fsm.CallerPeer
	switch k.closeCode {
	case wire.CloseReplaced, wire.CloseSessionEnded, wire.CloseRemoved:
		peer = false // another connection has the peer, or it is gone
	}
	k.leaving = k.leaving || k.clientCloseCode == websocket.CloseNormalClosure
	leaves := k.leaving
	k.mu.Unlock()
	if !peer {
		return nil
	}
	c := &fsm.Command{
		Kind: fsm.CommandDetach, Room: k.room, Session: k.session, Caller: k.caller, Target: k.caller.Peer,
	}
	if leaves {
		c.Kind, c.Reason = fsm.CommandLeave, "left"
	}
	return c
}

// replyCode is the code that answers a client's close frame. It is the client's own, except that 1005 may
// not be sent (RFC 6455, section 7.4.1).
func replyCode(code int) int {
	if code == websocket.CloseNoStatusReceived {
		return websocket.CloseNormalClosure
	}
	return code
}

// awaitClosed waits until the writer has sent the close frame or has failed.
func (k *Socket) awaitClosed() {
	k.mu.Lock()
	defer k.mu.Unlock()
	for !k.closed {
		k.changed.Wait()
	}
}

// The methods of watcher follow.

func (k *Socket) WatchedRoom() string { return k.room }

// Wake has the writer look for events. A socket without filters is woken only if it may have lost its
// peer: otherwise each join would wake all peers of a full room.
func (k *Socket) Wake(list []watch.RoomChange) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.waits) > 0 && (list == nil || slices.ContainsFunc(list, func(n watch.RoomChange) bool { return n.Queues })) {
		k.queuesMoved = true
		k.tellPlaces(time.Now().UnixMilli())
	}
	if k.joined && (k.watching || list == nil || MayEndAttachment(list, k.caller.Peer)) {
		k.wakeWriter()
	}
}

// MayEndAttachment reports whether any of the changes may end a peer's attachment.
func MayEndAttachment(list []watch.RoomChange, peer string) bool {
	return slices.ContainsFunc(list, func(n watch.RoomChange) bool {
		_, moved := slices.BinarySearch(n.Moved, peer)
		return moved || n.Ended
	})
}

func (k *Socket) Offer(b *cluster.Burst, m *metrics.Set) {
	if k.inbox.Wants.Load() == nil {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.closed && k.inbox.Put(b, k.caller.Peer, m) {
		k.wakeWriter()
	}
}

func (k *Socket) Drain() { k.closeWith(wire.CloseDraining, "this node is draining") }

// Kill closes the TCP connection. It does so on a goroutine of its own, since a TLS connection may block
// while it sends its close alert.
func (k *Socket) Kill() { go func(conn net.Conn) { _ = conn.Close() }(k.ws.NetConn()) }

func (k *Socket) Tick(t watch.TickInfo) {
	pace := &k.hub.Pace
	now := t.Now.UnixMilli()
	silent := time.Duration(now-k.lastActivity.Load()) * time.Millisecond
	k.mu.Lock()
	k.tellPlaces(now)
	stranger := k.stranger
	helloInTime := k.joined || k.entering || t.Now.Sub(k.since) < pace.Greeting
	if silent >= pace.Ping && now-k.lastPing >= pace.Ping.Milliseconds() {
		k.ping, k.lastPing = true, now
		k.wakeWriter()
	}
	// A tick comes ten times per Ping. 70 % leaves room for two late ticks, so a client waits for Ping at most.
	if k.joined && now-k.lastWrite >= pace.Ping.Milliseconds()*7/10 {
		k.bookmark = true
		k.wakeWriter()
	}
	k.mu.Unlock()
	switch {
	case !helloInTime && stranger:
		k.closeWith(wire.CloseUnauthenticated, "no valid token arrived in time")
	case !helloInTime:
		k.closeWith(wire.CloseProtocol, "no hello arrived in time; send it as the first request")
	case t.Leaderless:
		k.closeWith(wire.CloseNoQuorum, "this node sees no leader")
	}
	if silent >= 3*pace.Ping {
		k.Kill()
	}
}

// Origin implements watcher. The user is "" before the hello.
func (k *Socket) Origin() (user string, from netip.Addr) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.joined {
		user = k.caller.User
	}
	return user, k.remote.Addr
}

// State is what a socket has in progress. Tests check its bounds.
type State struct {
	Peer                    string
	Writing, Closed         bool
	OpenRequests, OpenBytes int
	Queued, UnderWay        int
	Completed               uint64
}

func (k *Socket) State() State {
	k.mu.Lock()
	defer k.mu.Unlock()
	return State{
		Peer: k.caller.Peer, Writing: k.writing, Closed: k.closed, OpenRequests: k.openRequests, OpenBytes: k.openBytes,
		Queued: len(k.queue), UnderWay: len(k.underWay), Completed: k.completed,
	}
}
