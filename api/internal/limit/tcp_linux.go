package limit

import (
	"net"

	"golang.org/x/sys/unix"
)

// unsentBytes bounds what the kernel accepts while earlier bytes still wait to be sent.
const unsentBytes = 2 * OutboxBytes

// limitUnsent limits how many unsent bytes the kernel buffers. The default is megabytes, which take
// minutes on a slow link: pings would arrive after the deadline for their answer, and events would be old.
// Clients that read nothing could fill the machine's memory with them. Bytes in flight are not limited, so a
// fast link stays fast. If the option cannot be set, the connection works without it.
func limitUnsent(conn net.Conn) {
	control(conn, func(fd int) {
		_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, unsentBytes)
	})
}

// IsClosed reports whether the client has closed a connection, even if bytes that it sent before are not read yet. It
// is false if that cannot be known.
func IsClosed(conn net.Conn) (closed bool) {
	control(conn, func(fd int) {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		closed = err == nil && info.State != unix.BPF_TCP_ESTABLISHED
	})
	return closed
}

// control calls f with the file descriptor of a TCP connection, or of the one below TLS. It does nothing for others.
func control(conn net.Conn, f func(fd int)) {
	for {
		wrapped, ok := conn.(interface{ NetConn() net.Conn }) // TLS, or a clientConn
		if !ok {
			break
		}
		conn = wrapped.NetConn()
	}
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { f(int(fd)) })
	}
}
