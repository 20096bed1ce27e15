package client

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"strconv"
	"sync"
	"time"

	"github.com/gorilla/websocket"

	"conclave/client/wire"
)

// maxFrame bounds the size of a frame from a server.
const maxFrame = 64 << 20

// maxWrite is how many bytes are collected before they are written.
const maxWrite = 64 << 10

// conn is a WebSocket. Its owner reads frames, through gorilla. A goroutine of its own writes the
// frames in the queue: all that are ready by one call, so that they also reach the server together.
// A caller that has the connection to itself writes its requests without that goroutine.
// Every frame of the server moves the deadline for the next one.
//
// The queue is bounded by the number of requests in flight, which the window of the room bounds.
type conn struct {
	ws    *websocket.Conn
	part  io.LimitedReader // see readFrame; it is a field to save an allocation
	frame bytes.Buffer     // the last frame; belongs to the reader

	wake        chan struct{}
	stop        chan struct{}
	writer      sync.WaitGroup
	stopWaiting func() bool   // stops waiting for the end of ctx
	left        chan struct{} // closed when the close frame is in the queue

	mu      sync.Mutex
	queue   []outgoing // guarded by mu
	closing bool       // the close frame is the last one in the queue; guarded by mu
	moved   time.Time  // when the deadline of the next frame was set; guarded by mu
	alone   loneCaller // guarded by mu

	silence time.Duration // how long the server may be silent; guarded by mu
	heardAt time.Time     // when the last frame came; guarded by mu
	large   time.Time     // when the last large frame was queued, zero once it is answered; guarded by mu
	largeID uint64        // of that frame; guarded by mu
	live    *liveness     // nil before hello is answered; guarded by mu
}

// outgoing is a frame to be written.
type outgoing struct {
	opcode  byte
	payload []byte
	id      uint64 // unless it is 0, the payload is a JSON object that gets it as its first member
}

// newConn begins to use a WebSocket. When ctx ends, it closes the WebSocket with code 1000: the
// peer leaves. The owner reads on until the server has closed it, too, for at most goodbyeLimit.
func newConn(ctx context.Context, ws *websocket.Conn) *conn {
	c := &conn{ws: ws, wake: make(chan struct{}, 1), stop: make(chan struct{}), left: make(chan struct{})}
	c.alone.possible = isTCP(ws.NetConn())
	ws.SetReadLimit(maxFrame)
	ws.SetPingHandler(func(data string) error {
		c.heard(0)
		c.put(outgoing{opcode: websocket.PongMessage, payload: []byte(data)})
		return nil
	})
	ws.SetPongHandler(func(string) error { c.heard(0); return nil })
	c.writer.Go(c.write)
	c.stopWaiting = context.AfterFunc(ctx, func() {
		defer close(c.left)
		normal := websocket.FormatCloseMessage(websocket.CloseNormalClosure, "")
		c.put(outgoing{opcode: websocket.CloseMessage, payload: normal})
	})
	return c
}

// send queues a frame. It does not block.
func (c *conn) send(data []byte) { c.put(outgoing{opcode: websocket.TextMessage, payload: data}) }

// sendRequest sends a request. body is a JSON object without the id. It does not block.
func (c *conn) sendRequest(id uint64, body []byte) { c.put(outgoing{websocket.TextMessage, body, id}) }

// put queues a frame, or writes it if it is the request of a lone caller.
func (c *conn) put(f outgoing) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing {
		return
	}
	if len(f.payload) > largeFrame {
		c.large, c.largeID = time.Now(), f.id
	}
	if c.live != nil && f.opcode == websocket.TextMessage {
		c.live.asked(c.heardAt)
	}
	if c.closing = f.opcode == websocket.CloseMessage; c.closing {
		_ = c.ws.NetConn().SetDeadline(time.Now().Add(goodbyeLimit))
	}
	if c.alone.next(f) {
		if err := writeFrame(c.ws.NetConn(), f); err != nil {
			c.hangUp()
		}
		return
	}
	c.queue = append(c.queue, f)
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// write writes the frames in the queue until the connection is closed or breaks. The reader notices
// by itself if it breaks.
func (c *conn) write() {
	var buf []byte
	var queue []outgoing
	for {
		select {
		case <-c.wake:
		case <-c.stop:
			return
		}
		runtime.Gosched() // let goroutines that were answered together queue their next requests
		c.mu.Lock()
		queue, c.queue = c.queue, queue[:0]
		c.mu.Unlock()
		for i, f := range queue {
			buf = appendFrame(buf, f)
			if len(buf) < maxWrite && i < len(queue)-1 {
				continue
			}
			if _, err := c.ws.NetConn().Write(buf); err != nil {
				c.hangUp()
				return
			}
			if buf = buf[:0]; cap(buf) > 2*maxWrite {
				buf = nil
			}
		}
		clear(queue)
	}
}

// appendFrame appends a frame. It is masked, as frames of clients must be (RFC 6455, sections 5.2
// and 5.3), with a random key.
func appendFrame(b []byte, f outgoing) []byte {
	const whole, masked = 0x80, 0x80
	head, rest := make([]byte, 0, 32), f.payload
	if f.id != 0 {
		head, rest = append(strconv.AppendUint(append(head, `{"id":`...), f.id, 10), ','), rest[1:]
	}
	b = append(b, whole|f.opcode)
	switch n := len(head) + len(rest); {
	case n < 126:
		b = append(b, masked|byte(n))
	case n < 1<<16:
		b = binary.BigEndian.AppendUint16(append(b, masked|126), uint16(n))
	default:
		b = binary.BigEndian.AppendUint64(append(b, masked|127), uint64(n))
	}
	key := rand.Uint32()
	b = binary.LittleEndian.AppendUint32(b, key)
	start := len(b)
	b = append(append(b, head...), rest...)
	payload, wide := b[start:], uint64(key)<<32|uint64(key)
	for ; len(payload) >= 8; payload = payload[8:] {
		binary.LittleEndian.PutUint64(payload, binary.LittleEndian.Uint64(payload)^wide)
	}
	for i := range payload {
		payload[i] ^= byte(key >> (8 * i % 32))
	}
	return b
}

// hangUp breaks the connection, as a failing network would. Its reader returns an error, and the
// room connects again.
func (c *conn) hangUp() { _ = c.ws.NetConn().Close() }

// setSilence sets how long the server may be silent from now on.
func (c *conn) setSilence(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.silence = d
	c.move(0)
}

// heard notes a frame of the server. id is that of the request which it answers, or 0.
//
// It moves the deadline for the next frame. Because that costs more than the frame itself, it
// does so only after a tenth of the allowed silence. When the connection is being closed, the
// deadline stays, so that closing takes no longer because the server goes on sending.
func (c *conn) heard(id uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.alone.answered(id)
	if c.largeID != 0 && id >= c.largeID { // ids grow, so the server has read it
		c.large = time.Time{}
	}
	c.move(c.silence / 10)
	if c.live != nil {
		c.live.heard(c.heardAt)
	}
}

// move moves the deadline, unless it was moved less than ago before. The caller holds mu.
func (c *conn) move(ago time.Duration) {
	now := time.Now()
	c.heardAt = now
	if !c.closing && now.Sub(c.moved) >= ago {
		c.moved = now
		_ = c.ws.NetConn().SetDeadline(now.Add(c.silence))
	}
}

// read reads the next frame. The next call may overwrite an answer, but not what its members point to. If the server
// has closed the connection, the error is a *CloseError.
func (c *conn) read() (*wire.Frame, error) {
	kind, reader, err := c.ws.NextReader()
	if err == nil {
		err = c.readFrame(reader)
	}
	if err != nil {
		var closed *websocket.CloseError
		if errors.As(err, &closed) {
			return nil, &CloseError{Code: closed.Code, Text: closed.Text}
		}
		return nil, fmt.Errorf("connection: %w", err)
	}
	if kind != websocket.TextMessage {
		return nil, fmt.Errorf("connection: %w: it is binary", errUnreadable)
	}
	f := new(wire.Frame)
	if err := json.Unmarshal(c.frame.Bytes(), f); err != nil {
		return nil, fmt.Errorf("connection: %w: %w", errUnreadable, err)
	}
	c.heard(f.ID)
	if c.frame.Cap() > maxWrite {
		c.frame = bytes.Buffer{}
	}
	return f, nil
}

// readFrame reads a message into frame. On a slow link, a large one may take longer than the server may be silent, so
// each part of it counts as a sign of life.
func (c *conn) readFrame(r io.Reader) error {
	const partBytes = 16 << 10
	c.frame.Reset()
	for {
		c.part = io.LimitedReader{R: r, N: partBytes}
		if n, err := c.frame.ReadFrom(&c.part); err != nil || n < partBytes {
			return err
		}
		c.heard(0)
	}
}

// close closes the connection and waits for its goroutine.
func (c *conn) close() {
	close(c.stop)
	c.ws.Close()
	if !c.stopWaiting() {
		<-c.left
	}
	c.writer.Wait()
}
