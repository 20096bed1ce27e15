package socket

import (
	"encoding/binary"
	"iter"
	"net"
	"time"

	"conclave/api/internal/limit"
	"conclave/api/internal/watch"
)

// The opcodes of RFC 6455, section 5.2, that a server sends.
const (
	opText  = 0x1
	opClose = 0x8
	opPing  = 0x9
	opPong  = 0xA
)

// outbox gathers WebSocket frames of one socket and writes them with one system call; large ones it writes in pieces.
// gorilla, which does the reading, writes only the control frame that ends a connection after an error. Only one
// goroutine may use an outbox.
type outbox struct {
	conn       net.Conn
	stopped    func() bool      // reports that the socket is closing, which ends a long round
	onProgress func()           // called when the client has taken a whole piece
	work       *limit.Stopwatch // is told of waits for the client; may be nil
	buf        *[]byte          // from the pool; nil while there is nothing to write
	wrote      bool             // a frame was added since the owner last reset this
}

// Frame adds a text frame. It makes outbox a sink for a watch.Stream; only event streams need the revision.
func (o *outbox) Frame(_ uint64, payload []byte) error { return o.putFrame(opText, payload) }

// FrameInParts adds a text frame of size bytes without ever having it in memory as a whole.
func (o *outbox) FrameInParts(_ uint64, size int, parts iter.Seq[[]byte]) error {
	o.putHeader(opText, size)
	for part := range parts {
		if _, err := o.put(part); err != nil {
			return err
		}
	}
	return o.checkStopped()
}

// putFrame adds one unmasked frame, and writes when OutboxBytes have been gathered.
func (o *outbox) putFrame(opcode byte, payload []byte) error {
	o.putHeader(opcode, len(payload))
	if written, err := o.put(payload); !written || err != nil {
		return err
	}
	return o.checkStopped()
}

func (o *outbox) putHeader(opcode byte, n int) {
	b := append(o.buffer(), 0x80|opcode)
	switch {
	case n < 126:
		b = append(b, byte(n))
	case n < 1<<16:
		b = binary.BigEndian.AppendUint16(append(b, 126), uint16(n))
	default:
		b = binary.BigEndian.AppendUint64(append(b, 127), uint64(n))
	}
	*o.buf, o.wrote = b, true
}

// put adds bytes of a frame, and reports whether it has written to the connection.
func (o *outbox) put(part []byte) (written bool, err error) {
	if len(part) > limit.OutboxBytes {
		if err = o.flush(); err == nil {
			err = o.write(part) // not copied: many watchers may be sent the same bytes
		}
		return true, err
	}
	b := append(o.buffer(), part...)
	if *o.buf = b; len(b) < limit.OutboxBytes {
		return false, nil
	}
	return true, o.flush()
}

func (o *outbox) buffer() []byte {
	if o.buf == nil {
		o.buf = limit.TakeBuffer(0)
	}
	return *o.buf
}

func (o *outbox) checkStopped() error {
	if o.stopped() {
		return watch.ErrClosing
	}
	return nil
}

// flush writes the buffered frames.
func (o *outbox) flush() error {
	if o.buf == nil {
		return nil
	}
	err := o.write(*o.buf)
	limit.GiveBuffer(o.buf, *o.buf)
	o.buf = nil
	return err
}

// write writes bytes in pieces. A whole piece written means that the client is alive: the kernel's buffers hold only a
// few pieces. Pings cannot show that during a snapshot: on a slow link they wait behind those buffers, even between the
// parts of a message. The connection itself ends when the client reads nothing for Pace.Stall; see package limit.
func (o *outbox) write(rest []byte) error {
	defer o.work.Wrote(time.Now(), len(rest))
	for len(rest) > 0 {
		piece := rest[:min(len(rest), limit.OutboxBytes)]
		if _, err := o.conn.Write(piece); err != nil {
			return err
		}
		rest = rest[len(piece):]
		if len(piece) == limit.OutboxBytes {
			o.onProgress()
		}
	}
	return nil
}
