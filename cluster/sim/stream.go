package sim

import (
	"io"
	"sync"
	"time"
)

// streamPieces is in how many pieces a snapshot is sent, so that a fault can happen between two of them.
const streamPieces = 10

// stream is a connection that carries a snapshot. Its pieces arrive one after another. While the sender is paused or
// the link is cut, the receiver waits, for up to stallLimit. When the sender dies or hangs up, the connection breaks.
type stream struct {
	from, to *host
	pieces   chan []byte
	over     chan struct{} // closed when the sender hangs up, or its process dies
	broken   chan struct{} // closed when the receiver's machine learns of the end
	once     sync.Once
}

func newStream(from, to *host) *stream {
	return &stream{
		from: from, to: to, pieces: make(chan []byte, 1), over: make(chan struct{}), broken: make(chan struct{}),
	}
}

// send sends data until its end, or until the sender hangs up.
func (s *stream) send(data io.Reader, size int64) {
	net := s.from.net
	for sent := 0; ; sent++ {
		piece := make([]byte, size/streamPieces+1)
		n, err := io.ReadFull(data, piece)
		if !net.depart(s.from, s.over) || !net.admits(s.from, s.to, s.over) ||
			!net.travel(s.from, s.to, net.fate().delay, false, s.over) {
			return
		}
		if n > 0 {
			select {
			case s.pieces <- piece[:n]:
			case <-s.over:
				return
			}
		}
		if err == io.EOF || err == io.ErrUnexpectedEOF {
			close(s.pieces)
			return
		}
		if err != nil {
			s.hangUp()
			return
		}
		if sent == streamPieces/2 {
			net.midway(s.from, s.to)
		}
	}
}

// hangUp ends the connection. The receiver learns of it when the network delivers it.
func (s *stream) hangUp() {
	s.once.Do(func() {
		close(s.over)
		net := s.from.net
		net.wg.Go(func() {
			if net.depart(s.from, nil) && net.travel(s.from, s.to, net.fate().delay, false, nil) {
				close(s.broken)
			}
		})
	})
}

// receiver returns the receiver's end of the connection. With breaks, the connection breaks half way.
func (s *stream) receiver(process *transport, breaks bool) io.Reader {
	r := &streamReader{stream: s, process: process, left: streamPieces + 1}
	if breaks {
		r.left = streamPieces / 2
	}
	return r
}

type streamReader struct {
	*stream
	process *transport
	left    int // pieces until it breaks
	rest    []byte
	err     error
}

func (r *streamReader) Read(b []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	if len(r.rest) == 0 {
		r.rest, r.err = r.next()
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, r.err
}

// next waits for a piece.
func (r *streamReader) next() ([]byte, error) {
	if r.left--; r.left < 0 {
		return nil, errReset
	}
	patience := time.NewTimer(stallLimit)
	defer patience.Stop()
	select {
	case piece, more := <-r.pieces:
		if !more {
			return nil, io.EOF
		}
		return piece, nil
	case <-r.broken:
		return nil, errReset
	case <-r.process.down:
		return nil, errClosed
	case <-r.to.net.done:
		return nil, errClosed
	case <-patience.C:
		return nil, errTimeout
	}
}
