package socket

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/gorilla/websocket"

	"conclave/api/internal/inflight"
	"conclave/api/internal/limit"
	"conclave/api/internal/service"
	"conclave/api/internal/watch"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/fsm"
)

// closeTimeout is how long a client may take to answer a close frame. Until then the server reads on and
// drops what arrives: closing at once could discard the close frame before the client has read it.
const closeTimeout = 5 * time.Second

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

// Socket is one WebSocket connection: who is on it, and how it ends. Its reader goroutine calls the verbs, which are
// its methods, in the order of the requests. Its writer runs only while the mailbox has something. No socket waits for
// another one, and the goroutine that applies the log waits for none.
type Socket struct {
	handler *Handler
	hub     *watch.Hub
	ws      *websocket.Conn
	room    string
	remote  limit.Remote
	lane    service.Lane

	connection string // the other end's address and port

	identity
	reader reader
	writer writer

	seriesEnded <-chan struct{} // of the last request `writes`, if any; owned by the reader

	// Each of these guards itself.
	window       inflight.Window
	order        inflight.Order[read]
	ids          inflight.IDs
	waits        lockWaits
	helloTimer   helloTimer
	attachment   attachment
	sender       ephemeralSender
	lastActivity atomic.Int64 // Unix ms; when the client last sent or took something
	readingSince atomic.Int64 // Unix ms; since when the reader has waited for a message, 0 while it handles one
	isBackend    atomic.Bool  // the caller now has the role server or operator

	heartbeat atomic.Pointer[heartbeat] // nil unless the hello has asked for a shorter timeout

	mu        sync.Mutex // may be held while a lock of the parts above is taken, but not the reverse
	changed   sync.Cond  // signals a change of tasks or closed
	tasks     int        // the writer and the goroutines of start that have not ended
	joined    bool       // a hello has succeeded
	closeCode int        // close code to send, 0 while the socket stays open
	closeText string
	closed    bool // the writer has stopped for good
	mail      mailbox
}

// identity is who is on a socket. The handshake sets it, on the reader's goroutine. Other goroutines may read it once
// they have seen joined, or have been handed a later request.
type identity struct {
	caller          fsm.Caller
	session         string // "" for an observer
	client          string // the client's name for itself
	helloID         uint64 // id of the request hello
	announcedFloors bool   // in hello, and their rules had begun by then
}

// work measures what one goroutine of a socket does. Its calls to the node take ctx, so that their waits do not count.
type work struct {
	limit.Stopwatch
	ctx context.Context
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
		handler: s, hub: s.hub, ws: ws, room: room, remote: s.limits.RemoteOf(c.Request), lane: s.node.NewLane(),
		connection: c.Request.RemoteAddr,
	}
	k.changed.L = &k.mu
	if !s.cfg.MetersBackends {
		k.remote.UnmeteredNow = &k.isBackend
	}
	k.reader.k, k.reader.token = k, service.Bearer(c.Request.Header)
	k.writer.k, k.attachment.k = k, k
	k.reader.ctx, k.writer.ctx = k.reader.In(s.hub.Ctx), k.writer.In(s.hub.Ctx)
	k.writer.out = outbox{
		conn: ws.NetConn(), stopped: k.isClosing, onProgress: k.noteProgress, work: &k.writer.Stopwatch,
	}
	k.window.Init(s.limits.Requests, k.remote.Addr)
	k.helloTimer.since, k.helloTimer.known = time.Now(), !s.svc.ChecksTokens()
	k.mail.lastWrite = time.Now().UnixMilli()
	k.noteActivity()
	allowed := s.front.OriginAllowed(c.Request)
	if code, reason := s.hub.Add(k, k.remote.Addr); code != 0 {
		refuseSocket(ws, code, reason)
		return
	}
	if !allowed {
		k.closeWith(wire.CloseForbidden, "pages of this origin may not call this server; allow them with --cors-origin")
	}
	go k.reader.run()
}

// recoverPanic is deferred in the reader, the writer, the goroutines of start, and the callbacks of commands and waits.
// A panic there is logged as an internal error and ends this connection, but not the node.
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

// noteProgress records that the client has taken a piece of a large write.
func (k *Socket) noteProgress() {
	k.noteActivity()
	k.heartbeat.Load().noteLargeWrite()
}

// start runs f in a goroutine. finish waits for it.
func (k *Socket) start(f func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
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
		k.window.Stop()
		k.wakeWriter()
	}
}

// closeAfterAnswers is closeWith once the writer has got through its queue. A socket that is closing gives up a snapshot
// that is due, and with it the responses that must follow it.
func (k *Socket) closeAfterAnswers(code int, text string) {
	k.push(item{closes: true, send: func() error {
		k.closeWith(code, text)
		return nil
	}})
}

func (k *Socket) isClosing() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.closeCode != 0
}

func (k *Socket) isClosed() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.closed
}

// stopWriting marks the socket as closed for writing. After an error it closes the connection too, which
// ends the reader.
func (k *Socket) stopWriting(err error) {
	k.mu.Lock()
	k.closed = true
	if k.closeCode == 0 {
		k.closeCode = wire.CloseSlow // ends a long round of the writer
	}
	k.window.Stop()
	k.changed.Broadcast()
	k.mu.Unlock()
	if err != nil {
		_ = k.ws.Close()
	}
}

// finish ends the socket after the reader has stopped: it detaches or removes the peer, stops the writer and waits for
// all goroutines. clientCode is the close code that the client has sent, 0 for none.
func (k *Socket) finish(clientCode int) {
	c := k.attachment.lastCommand(clientCode)
	// Set the close code first: after the detach is applied, the writer would find that the peer is not this
	// socket's any more, and would choose another code.
	if clientCode != 0 {
		k.closeWith(replyCode(clientCode), "")
	}
	if c != nil {
		k.hub.CleanUp(k.lane, c)
	}
	if clientCode != 0 {
		k.awaitClosed()
	}
	k.stopWriting(net.ErrClosed)
	k.waits.forgetAll()
	k.mu.Lock()
	for k.tasks > 0 {
		k.changed.Wait()
	}
	k.mu.Unlock()
	k.window.Release()
	if st := k.writer.stream; st != nil { // the writer has stopped, so this goroutine may use it
		st.Close()
	}
	k.hub.Remove(k, k.remote.Addr)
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
