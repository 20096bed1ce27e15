package client

import (
	"crypto/tls"
	"net"
	"sync"
)

// loneBytes is the size up to which a request fits into the empty send buffer of any TCP connection.
const loneBytes = 2 << 10

// loneCaller notices that a connection has one request at a time. Then the caller writes each one itself: there is
// nothing to gather, and waking the writer would take a tenth of the time.
//
// Such a write does not block. The server has answered the last frame, so it has read all before it, and the send
// buffer is empty. With a server that answers what it has not read, the write ends at the connection's deadline.
type loneCaller struct {
	possible   bool   // the connection has a send buffer
	last       uint64 // the id of the last frame that was sent, 0 if it has none
	drained    bool   // that frame is answered
	wasDrained bool   // when that frame was sent
}

// next notes the next frame, and reports whether its caller may write it. That takes two frames in a row that find the
// connection drained. One is not enough: it may come from the first of many callers that were answered together.
func (l *loneCaller) next(f outgoing) bool {
	alone := l.drained && l.wasDrained
	l.last, l.drained, l.wasDrained = f.id, false, l.drained
	return alone && l.possible && f.id != 0 && len(f.payload) <= loneBytes
}

// answered notes the id of an answer, or 0 for another frame.
func (l *loneCaller) answered(id uint64) { l.drained = l.drained || id != 0 && id == l.last }

// isTCP reports whether a connection is one of TCP, with or without TLS. A dialer may return any other.
func isTCP(conn net.Conn) bool {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	_, ok := conn.(*net.TCPConn)
	return ok
}

// loneBuffers are shared by all connections, so that a program with many has them in the processor's cache.
var loneBuffers = sync.Pool{New: func() any { return new([loneBytes + 64]byte) }}

// writeFrame writes one frame of at most loneBytes.
func writeFrame(conn net.Conn, f outgoing) error {
	buf := loneBuffers.Get().(*[loneBytes + 64]byte)
	defer loneBuffers.Put(buf)
	_, err := conn.Write(appendFrame(buf[:0], f))
	return err
}
