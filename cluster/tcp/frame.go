package tcp

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"
)

// frame is a request or an answer on a channel connection, after the handshake. The dialler sends requests, the other
// side answers:
//
//	length(4) id(8) tag(1) payload
//
// length counts the bytes after it. The dialler numbers its requests, and an answer has the id of its request. The
// tag of a request is its method. The tag of an answer is tagAnswer, or tagError with the error's text as payload.
type frame struct {
	id      uint64
	tag     byte
	payload []byte
}

const (
	tagAnswer byte = 0
	tagError  byte = 1

	frameHead  = 8 + 1
	maxFrame   = 16 << 20 // length of the longest frame
	maxPayload = maxFrame - frameHead

	// maxContactFrame is the length of the longest frame from or to a node that is no member. Probing, founding and
	// joining take less than 400 bytes for each member.
	maxContactFrame   = 32 << 10
	maxContactPayload = maxContactFrame - frameHead

	firstRead = 64 << 10 // a frame gets memory as its bytes arrive, beginning with so much
)

var errFrameLength = errors.New("frame length out of bounds")

// frameReader reads frames from a connection. The other side may be silent for any time between two frames, but not in
// the middle of one.
type frameReader struct {
	conn    net.Conn
	timeout time.Duration // how long the other side may be silent in the middle of a frame
	begun   bool          // part of a frame has arrived; only next's goroutine uses it
	ahead   *bufio.Reader // reads through Read
	arrived func()        // called whenever bytes have arrived; may be nil
}

func newFrameReader(conn net.Conn, timeout time.Duration) *frameReader {
	r := &frameReader{conn: conn, timeout: timeout}
	r.ahead = bufio.NewReaderSize(r, 64<<10)
	return r
}

// next reads one frame. io.EOF means that the connection ended before a frame. If the frame is too long for a node that
// is no member, next asks isMember about the other side.
func (r *frameReader) next(isMember func() bool) (frame, error) {
	r.begun = false
	if _, err := r.ahead.Peek(1); err != nil {
		return frame{}, err
	}
	r.begun = true
	head, err := r.ahead.Peek(4)
	if err != nil {
		return frame{}, noEOF(err)
	}
	max := maxContactFrame
	if int(binary.BigEndian.Uint32(head)) > max && isMember() {
		max = maxFrame
	}
	return readFrame(r.ahead, max)
}

// Read implements io.Reader, for ahead.
func (r *frameReader) Read(b []byte) (int, error) {
	var deadline time.Time
	if r.begun {
		deadline = time.Now().Add(r.timeout)
	}
	if err := r.conn.SetReadDeadline(deadline); err != nil {
		return 0, err
	}
	n, err := r.conn.Read(b)
	if n > 0 && r.arrived != nil {
		r.arrived()
	}
	return n, err
}

// readFrame reads one frame of at most max bytes. io.EOF means that the connection ended before a frame.
func readFrame(r *bufio.Reader, max int) (frame, error) {
	var head [4 + frameHead]byte
	if _, err := io.ReadFull(r, head[:4]); err != nil {
		return frame{}, err
	}
	length := int(binary.BigEndian.Uint32(head[:4]))
	if length < frameHead || length > max {
		return frame{}, fmt.Errorf("%w: %d, not %d to %d", errFrameLength, length, frameHead, max)
	}
	if _, err := io.ReadFull(r, head[4:]); err != nil {
		return frame{}, noEOF(err)
	}
	f := frame{id: binary.BigEndian.Uint64(head[4:]), tag: head[12]}
	size := length - frameHead
	if size <= firstRead {
		f.payload = make([]byte, size)
		_, err := io.ReadFull(r, f.payload)
		return f, noEOF(err)
	}
	var payload bytes.Buffer
	payload.Grow(firstRead)
	_, err := io.CopyN(&payload, r, int64(size))
	f.payload = payload.Bytes()
	return f, noEOF(err)
}

func noEOF(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// writeFrame writes one frame. The payload has at most maxPayload bytes.
func writeFrame(w *bufio.Writer, f frame) error {
	var head [4 + frameHead]byte
	binary.BigEndian.PutUint32(head[:], uint32(frameHead+len(f.payload)))
	binary.BigEndian.PutUint64(head[4:], f.id)
	head[12] = f.tag
	if _, err := w.Write(head[:]); err != nil {
		return err
	}
	_, err := w.Write(f.payload)
	return err
}

// writeFrames writes the frames that take returns, until quit is closed or a write fails. If take returns none, it
// flushes the buffer and waits for wake.
func writeFrames(conn net.Conn, timeout time.Duration, take func() []frame, wake, quit <-chan struct{}) error {
	w := bufio.NewWriterSize(deadlineWriter{conn, timeout}, 64<<10)
	for {
		frames := take()
		for _, f := range frames {
			if err := writeFrame(w, f); err != nil {
				return err
			}
		}
		if len(frames) > 0 {
			continue
		}
		if err := w.Flush(); err != nil {
			return err
		}
		select {
		case <-wake:
		case <-quit:
			return nil
		}
	}
}

// deadlineWriter gives each 64 KiB their own deadline, so that a peer that no longer reads is noticed, and a slow link
// is kept.
type deadlineWriter struct {
	conn    net.Conn
	timeout time.Duration
}

func (w deadlineWriter) Write(b []byte) (written int, err error) {
	for piece := range slices.Chunk(b, 64<<10) {
		if err := w.conn.SetWriteDeadline(time.Now().Add(w.timeout)); err != nil {
			return written, err
		}
		n, err := w.conn.Write(piece)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
