package socket

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io"
	"runtime"
	"sync"
	"time"

	"github.com/gorilla/websocket"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/client/wire"
)

// requestBytes is about how much memory a request takes besides its text.
const requestBytes = 512

// A client may send maxHelloBytes in one message before it has joined or observes the room.
const maxHelloBytes = limit.FreeBytes

var errTooLarge = errors.New("the message is too large")

// reader is the goroutine that reads a socket's messages and calls their verbs. No other goroutine uses its fields.
type reader struct {
	work
	k *Socket

	token       service.SealedToken // of the upgrade request
	helloBucket limit.Level         // bounds the rate of hellos
	helloDone   bool
	awaitsPong  bool // the answer to a join is on its way: see noteGreeted
	lastID      uint64
	clientCode  int           // the close code that the client has sent
	busy        time.Duration // since others had their turn
	gaveWay     time.Time     // after its last refusal for overload

	fate      fate      // of the present frame
	holdUntil time.Time // ephemeral messages wait until then
}

// run runs from the upgrade to the end of the socket. It must keep its stack frame small: the garbage collector shrinks
// the stack of an idle reader to 4 KB only if the calls in which it waits take less than about 1.2 KB.
func (rd *reader) run() {
	k := rd.k
	defer func() { k.finish(rd.clientCode) }()
	defer k.recoverPanic()
	rd.handleControlFrames()
	for {
		kind, r, err := k.ws.NextReader()
		if err != nil || rd.handleMessage(kind, r) != nil {
			return
		}
	}
}

func (rd *reader) handleControlFrames() {
	k := rd.k
	k.ws.SetPingHandler(func(payload string) error {
		k.noteActivity()
		k.mu.Lock()
		defer k.mu.Unlock()
		k.mail.pong = append([]byte{}, payload...) // only the last of several pings is answered
		k.wakeWriter()
		return nil
	})
	k.ws.SetPongHandler(func(payload string) error {
		k.noteActivity()
		k.heartbeat.Load().notePong(payload)
		rd.noteGreeted()
		return nil
	})
	k.ws.SetCloseHandler(func(code int, _ string) error { rd.clientCode = code; return nil })
}

// handleMessage reads a message and calls its verb. It returns an error if the connection has broken.
func (rd *reader) handleMessage(kind int, r io.Reader) error {
	k := rd.k
	k.noteActivity()
	k.readingSince.Store(0)
	defer func() { k.readingSince.Store(time.Now().UnixMilli()) }()
	if k.isClosing() {
		return nil // NextReader drops the message
	}
	if kind != websocket.TextMessage {
		k.closeWith(wire.CloseProtocol, "binary frames are not allowed; send JSON in text frames")
		return nil
	}
	data, err := rd.readMessage(r)
	switch {
	case errors.Is(err, errTooLarge) && !rd.helloDone:
		k.closeWith(wire.CloseProtocol, "the frame is larger than 32 KiB; larger ones are read only after hello")
	case errors.Is(err, errTooLarge):
		k.closeWith(wire.CloseProtocol, "the frame is larger than 2 MiB")
	case err != nil:
		return err
	default:
		rd.Start()
		limit.GrowStack(0)
		rd.receive(data)
		took := rd.Lap()
		rd.busy += took
		if rd.busy > busyTime {
			runtime.Gosched()
			rd.busy = 0
		}
		time.Sleep(rd.charge(took))
	}
	return nil
}

// shortWait is a wait that is not worth dropping ephemeral messages for.
const shortWait = 5 * time.Millisecond

// charge charges the work on a frame, and returns how long the reader must wait. After an ephemeral frame it reads on
// instead, and holds back the next ones: otherwise they would pile up in the network, ahead of pings and renewals.
func (rd *reader) charge(took time.Duration) time.Duration {
	throttle, u, fate, least := rd.k.handler.limits.Throttle, rd.k.user(), rd.fate, limit.SocketRequestTime
	if rd.fate = notEphemeral; fate == heldBack {
		least = limit.SkippedFrameTime
	}
	if fate == notEphemeral && rd.k.isBackend.Load() && !throttle.Saturated() {
		least = 0 // as over HTTP: see limit.Throttle.Excuse
	}
	wait := throttle.Request(u.Addr, u.Caller, took, least)
	switch {
	case fate == notEphemeral:
		return throttle.Spare(u, wait, took, least)
	case fate == overflowed, wait <= shortWait:
		return wait
	}
	rd.holdUntil = time.Now().Add(wait)
	return throttle.Skip(u, wait, took)
}

// user returns who is on the socket, as the throttle names it.
func (k *Socket) user() limit.User {
	name := cmp.Or(k.caller.Peer, k.connection)
	return limit.User{Addr: k.remote.Addr, Caller: k.caller.Address, Room: k.room, Name: name}
}

// readMessage reads one message. An announced length costs no memory. Once more than FreeBytes have arrived, the
// message waits for MaxBodyBytes of the node's budget, and must then arrive within BodyTimeout. The result is the
// caller's: values are never copied again.
func (rd *reader) readMessage(r io.Reader) ([]byte, error) {
	k := rd.k
	buf := limit.TakeBuffer(0)
	b := *buf
	defer func() { limit.GiveBuffer(buf, b) }()
	most, large := maxHelloBytes, false
	if rd.helloDone {
		most = protocol.MaxBodyBytes
	}
	for {
		if len(b) == cap(b) {
			k.noteActivity() // a long message shows that the client is alive
			b = append(b, 0)[:len(b)]
		}
		n, err := r.Read(b[len(b):cap(b)])
		b = b[:len(b)+n]
		switch {
		case len(b) > most:
			return nil, errTooLarge
		case err == io.EOF && large && !k.isClosing():
			return bytes.Clone(b), k.ws.SetReadDeadline(time.Time{})
		case err == io.EOF:
			return bytes.Clone(b), nil
		case err != nil:
			return nil, err
		case len(b) > limit.FreeBytes && !large:
			large = true
			rd.closeIfRefused(k.window.ReserveAhead(rd.ctx, protocol.MaxBodyBytes))
			small, begun := buf, b
			buf = limit.TakeBuffer(protocol.MaxBodyBytes)
			b = append(*buf, begun...)
			limit.GiveBuffer(small, begun)
			if err := k.ws.SetReadDeadline(time.Now().Add(limit.BodyTimeout)); err != nil {
				return nil, err
			}
		}
	}
}

// castagnoli is the polynomial for which processors have an instruction.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// objectSpaces has the memory of the objects of requests. It is used again when a handler has returned, so the
// callbacks of a handler must not use request.O or the objects in it.
var objectSpaces = sync.Pool{New: func() any { return new(protocol.ObjectSpace) }}

// receive parses one message and dispatches it. Without an id a request cannot be answered, so the socket
// is closed.
func (rd *reader) receive(data []byte) {
	k := rd.k
	space := objectSpaces.Get().(*protocol.ObjectSpace)
	defer func() {
		*space = protocol.ObjectSpace{}
		objectSpaces.Put(space)
	}()
	parsed := k.handler.limits.ParseTurn(len(data), &rd.Stopwatch)
	o, bad := space.Parse(data, "message")
	parsed()
	if bad != nil {
		id, ok := findID(data)
		if !ok {
			if !rd.helloDone { // a close frame has no room for both the details and the example
				bad = protocol.BadRequest("message", "must be a JSON object")
			}
			k.closeWith(wire.CloseProtocol, rd.withExample(bad).Message)
			return
		}
		k.refuse(rd.open(&request{ID: id, at: time.Now()}), rd.withExample(bad))
		return
	}
	id, ok := o.Number("id", 1, protocol.MaxNumber-1)
	if !ok {
		bad = protocol.BadRequest("id", "every request needs an integer from 1 on")
		k.closeWith(wire.CloseProtocol, rd.withExample(bad).Message)
		return
	}
	r := &request{ID: uint64(id), O: o, weight: len(data), sum: crc32.Checksum(data, castagnoli), at: time.Now()}
	r.do, _ = o.Str("do")
	rd.dispatch(rd.openDecoded(r))
	r.O = nil
}

// findID finds the id in a message that is not valid JSON as a whole, so that the error can be answered.
func findID(data []byte) (uint64, bool) {
	dec := json.NewDecoder(bytes.NewReader(data))
	if t, err := dec.Token(); err != nil || t != json.Delim('{') {
		return 0, false
	}
	for {
		name, err := dec.Token()
		if err != nil {
			return 0, false
		}
		if name == "id" {
			var id uint64
			return id, dec.Decode(&id) == nil && id > 0 && id < protocol.MaxNumber
		}
		var skipped json.RawMessage
		if dec.Decode(&skipped) != nil {
			return 0, false
		}
	}
}

// dispatch checks the id and the verb of a request and calls its handler.
func (rd *reader) dispatch(r *request) {
	k := rd.k
	if r.ID <= rd.lastID && k.ids.IsPending(r.ID, r.sum) {
		// The client has sent the request twice. The answer to the first copy is that to both.
		k.push(item{answer: true, weight: r.weight, send: func() error { return nil }})
		return
	}
	verb := verbs[r.do]
	r.known = verb != nil || r.do == "hello"
	r.repeat = r.ID < k.helloID
	switch {
	case r.do == "hello":
		rd.answerHello(r)
		return
	case !rd.helloDone:
		r.O.Refuse("do", "must be hello in the first request")
	case (r.ID <= rd.lastID || r.ID == k.helloID) && !rd.mayRepeat(r):
		r.O.Refuse("id", "must be greater than %d, the id of the last request", max(rd.lastID, k.helloID))
	case r.do == "":
		r.O.Refuse("do", "is missing")
	case verb == nil:
		r.O.Refuse("do", "unknown verb %q", r.do)
	default:
		r.takeFloors()
	}
	rd.lastID = max(rd.lastID, r.ID)
	if bad := r.O.Fault.Err; bad != nil {
		k.refuse(r, rd.withExample(bad))
		return
	}
	k.ids.Begin(r.ID, r.sum)
	if r.noMemory != nil {
		r.writes = true // only writes have that many names
		k.refuse(r, k.clientError(r, r.noMemory))
		return
	}
	if !rd.shed(r) {
		verb(k, r)
	}
}

// mayRepeat reports whether the request was answered with unknown_outcome, and marks it as repeated. The
// log recognises it by its id.
func (rd *reader) mayRepeat(r *request) bool {
	ok := rd.k.ids.TakeRepeat(r.ID)
	r.repeat = r.repeat || ok
	return ok
}

// open counts a request in the window. It blocks while the window is full, which also stops the reading.
func (rd *reader) open(r *request) *request {
	r.weight += requestBytes
	rd.closeIfRefused(rd.k.window.Open(rd.ctx, r.weight))
	return r
}

// openDecoded is open for a request that is about to be decoded. A large message has a place in the budget already, and
// must not wait for a larger one, or many of them would wait for each other.
func (rd *reader) openDecoded(r *request) *request {
	decoded := r.O.DecodedBytes()
	if decoded > 0 && !rd.k.window.ExtendAhead(r.weight+requestBytes+decoded) {
		r.noMemory, decoded = rd.k.handler.limits.Requests.Refusal(), 0
	}
	r.weight += decoded
	return rd.open(r)
}

// expectAnswer adds the expected size of its answer to an open request. It blocks while the window is full.
func (rd *reader) expectAnswer(r *request, bytes int) {
	r.answerBytes, r.weight = bytes, r.weight+bytes
	rd.closeIfRefused(rd.k.window.Grow(rd.ctx, bytes))
}

// closeIfRefused closes the socket if the node's budget has had no room for its requests.
func (rd *reader) closeIfRefused(bad *wire.Error) {
	if bad != nil {
		rd.k.closeWith(wire.CloseSlow, bad.Message)
	}
}
