package socket

import (
	"encoding/binary"
	"net"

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

// Outbox gathers WebSocket frames of one socket and writes them with one system call; large ones it writes in pieces.
// gorilla, which does the reading, writes only the control frame that ends a connection after an error. Only one
// goroutine may use an outbox.
type Outbox struct {
	Conn       net.Conn
	Stopped    func() bool // reports that the socket is closing, which ends a long round
	OnProgress func()      // called when the client has taken a whole piece
	buf        *[]byte     // from the pool; nil while there is nothing to write
	wrote      bool        // a frame was added since the owner last reset this
}

// Frame adds a text frame. It makes outbox a sink; the revision is for event streams.
func (o *Outbox) Frame(_ uint64, payload []byte) error { return o.putFrame(opText, payload) }

// putFrame adds one unmasked frame, and writes when OutboxBytes have been gathered.
func (o *Outbox) putFrame(opcode byte, payload []byte) error {
	if o.buf == nil {
		o.buf = limit.TakeBuffer(0)
	}
	b := append(*o.buf, 0x80|opcode)
	switch n := len(payload); {
	case n < 126:
		b = append(b, byte(n))
	case n < 1<<16:
		b = binary.BigEndian.AppendUint16(append(b, 126), uint16(n))
	default:
		b = binary.BigEndian.AppendUint64(append(b, 127), uint64(n))
	}
	o.wrote = true
	large := len(payload) > limit.OutboxBytes
	if large {
		*o.buf = b
	} else if *o.buf = append(b, payload...); len(*o.buf) < limit.OutboxBytes {
		return nil
	}
	err := o.Flush()
	if err == nil && large {
		err = o.write(payload) // not copied: many watchers may be sent the same bytes
	}
	if err != nil {
		return err
	}
	if o.Stopped() {
		return watch.ErrClosing
	}
	return nil
}

// Flush writes all that is gathered.
func (o *Outbox) Flush() error {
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
func (o *Outbox) write(rest []byte) error {
	for len(rest) > 0 {
		piece := rest[:min(len(rest), limit.OutboxBytes)]
		if _, err := o.Conn.Write(piece); err != nil {
			return err
		}
		rest = rest[len(piece):]
		if len(piece) == limit.OutboxBytes {
			o.OnProgress()
		}
	}
	return nil
}
