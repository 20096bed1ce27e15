package socket

import (
	"bytes"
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
	"conclave/client/wire"
)

// The other bounds of what one socket may have in progress.
const (
	WindowBytes = 4 << 20 // of the requests in the window and of their expected answers; a single request may be larger
	maxWaits    = 1024    // acquires that wait for a lock
)

// requestBytes is about how much memory a request takes besides its text.
const requestBytes = 512

// A client may send GreetingBytes in one message before it has joined or observes the room.
const GreetingBytes = limit.FreeBytes

var errTooLarge = errors.New("the message is too large")

// runReader is the reader's goroutine. It runs from the upgrade to the end of the socket.
func (k *Socket) runReader() {
	k.ws.SetPingHandler(func(payload string) error {
		k.noteActivity()
		k.mu.Lock()
		defer k.mu.Unlock()
		k.pong = append([]byte{}, payload...) // only the last of several pings is answered
		k.wakeWriter()
		return nil
	})
	k.ws.SetPongHandler(func(string) error { k.noteActivity(); k.noteGreeted(); return nil })
	k.ws.SetCloseHandler(func(code int, _ string) error { k.clientCloseCode = code; return nil })
	defer k.finish()
	defer k.recoverPanic()
	var busy time.Duration // since others had their turn
	for {
		kind, r, err := k.ws.NextReader()
		if err != nil {
			return
		}
		k.noteActivity()
		if k.isClosing() {
			continue // NextReader drops the message
		}
		if kind != websocket.TextMessage {
			k.closeWith(wire.CloseProtocol, "binary frames are not allowed; send JSON in text frames")
			continue
		}
		data, err := k.readMessage(r)
		switch {
		case errors.Is(err, errTooLarge) && !k.helloDone:
			k.closeWith(wire.CloseProtocol, "the frame is larger than 32 KiB; larger ones are read only after hello")
		case errors.Is(err, errTooLarge):
			k.closeWith(wire.CloseProtocol, "the frame is larger than 2 MiB")
		case err != nil:
			return
		default:
			k.reader.Start()
			k.receive(data)
			took := k.reader.Lap()
			if busy += took; busy > busyTime {
				runtime.Gosched()
				busy = 0
			}
			time.Sleep(k.handler.limits.Throttle.Request(k.remote.Addr, k.caller.Address, took, limit.SocketRequestTime))
		}
	}
}

// readMessage reads one message. The buffer grows with what has arrived, so an announced length costs no memory. The
// result is the caller's: values are never copied again. A message of more than FreeBytes waits for a place in the
// node's budget, and must then arrive within BodyTimeout.
func (k *Socket) readMessage(r io.Reader) ([]byte, error) {
	buf := limit.TakeBuffer(0)
	b := *buf
	defer func() { limit.GiveBuffer(buf, b) }()
	most := GreetingBytes
	if k.helloDone {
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
		case err == io.EOF && k.reserved > 0 && !k.isClosing():
			return bytes.Clone(b), k.ws.SetReadDeadline(time.Time{})
		case err == io.EOF:
			return bytes.Clone(b), nil
		case err != nil:
			return nil, err
		case len(b) > limit.FreeBytes && k.reserved == 0:
			k.reserved = protocol.MaxBodyBytes
			k.reserve(k.reserved)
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
// callbacks of a handler must not use request.o or the objects in it.
var objectSpaces = sync.Pool{New: func() any { return new(protocol.ObjectSpace) }}

// receive parses one message and dispatches it. Without an id a request cannot be answered, so the socket
// is closed.
func (k *Socket) receive(data []byte) {
	space := objectSpaces.Get().(*protocol.ObjectSpace)
	defer func() {
		*space = protocol.ObjectSpace{}
		objectSpaces.Put(space)
	}()
	parsed := k.handler.limits.ParseTurn(len(data), &k.reader.Stopwatch)
	o, bad := space.Parse(data, "message")
	parsed()
	if bad != nil {
		id, ok := findID(data)
		if !ok {
			k.closeWith(wire.CloseProtocol, bad.Message)
			return
		}
		k.refuse(k.openRequest(&Request{ID: id, at: time.Now()}), bad)
		return
	}
	id, ok := o.Number("id", 1, protocol.MaxNumber-1)
	if !ok {
		k.closeWith(wire.CloseProtocol, "id: must be an integer from 1 on; every request needs one")
		return
	}
	r := &Request{ID: uint64(id), O: o, weight: len(data), sum: crc32.Checksum(data, castagnoli), at: time.Now()}
	r.do, _ = o.Str("do")
	k.dispatch(k.openRequest(r))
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

// openRequest counts a request as open. It blocks while the window is full, which also stops the reading.
func (k *Socket) openRequest(r *Request) *Request {
	r.weight += requestBytes
	k.mu.Lock()
	for k.closeCode == 0 && !k.closed && k.openRequests > 0 &&
		(k.openRequests >= protocol.Window || k.openBytes-k.reserved+r.weight > WindowBytes) {
		k.awaitChange()
	}
	k.openRequests++
	k.mu.Unlock()
	more := r.weight - k.reserved // what was reserved for reading the message goes over to the request
	k.reserved = 0
	k.reserve(more)
	return r
}

// awaitChange is how the reader waits for changed. Callers hold mu.
func (k *Socket) awaitChange() {
	defer k.reader.Waited(time.Now())
	k.changed.Wait()
}

// awaitAnswers waits until all requests but the present one are answered. Acquires in a queue count as answered.
func (k *Socket) awaitAnswers() {
	k.mu.Lock()
	defer k.mu.Unlock()
	for k.closeCode == 0 && !k.closed && k.openRequests > 1 {
		k.awaitChange()
	}
}

// addWeight adds the expected size of the answer to an open request. It blocks while the window is full.
func (k *Socket) addWeight(r *Request, more int) {
	k.mu.Lock()
	for k.closeCode == 0 && !k.closed && k.openRequests > 1 && k.openBytes+more > WindowBytes {
		k.awaitChange()
	}
	k.mu.Unlock()
	r.weight += more
	k.reserve(more)
}

// reserve adds to the bytes of open requests. It waits until the node's budget has a place for what exceeds FreeBytes,
// and closes the socket if there is none for long. Only the reader calls it.
func (k *Socket) reserve(n int) {
	k.mu.Lock()
	k.giveBack(-n)
	more := k.openBytes - limit.FreeBytes - k.taken
	k.mu.Unlock()
	if more <= 0 {
		return
	}
	if bad := k.handler.limits.Requests.Take(k.reader.ctx, k.remote.Addr, more); bad != nil {
		k.closeWith(wire.CloseSlow, bad.Message)
		return
	}
	k.mu.Lock()
	k.taken += more
	k.giveBack(0) // requests may have been answered meanwhile
	k.mu.Unlock()
}

// giveBack subtracts from the bytes of open requests, and gives back what the budget need not hold for them any more.
// Callers hold mu.
func (k *Socket) giveBack(n int) {
	k.openBytes -= n
	if spare := k.taken - max(k.openBytes-limit.FreeBytes, 0); spare > 0 {
		k.taken -= spare
		k.handler.limits.Requests.Give(k.remote.Addr, spare)
	}
}
