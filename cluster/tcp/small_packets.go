package tcp

import (
	"net"
	"slices"
)

// A link with a wrong MTU loses only large packets. The nodes find that out and move leadership with small messages,
// often on new connections, because a lost packet blocks the old one. So connecting must not need a large packet. A TLS
// handshake would, for its post-quantum key share or a long certificate chain.

// smallPacket leaves room for the headers within the minimum MTU of IPv6, 1,280 bytes.
const smallPacket = 1024

// splittingConn writes in small packets until established is set.
type splittingConn struct {
	net.Conn
	established bool // set before a second goroutine gets the connection
}

func (c *splittingConn) Write(b []byte) (written int, err error) {
	if c.established {
		return c.Conn.Write(b)
	}
	for packet := range slices.Chunk(b, smallPacket) {
		n, err := c.Conn.Write(packet)
		written += n
		if err != nil {
			return written, err
		}
		push(c.Conn)
	}
	return written, nil
}

// push sends what the kernel holds back to join it with the next write. Setting TCP_NODELAY again does that: see
// tcp(7). A pause would too, but each one can take long on a busy machine.
func push(conn net.Conn) {
	switch c := conn.(type) {
	case *begunConn:
		push(c.Conn)
	case *setConn:
		push(c.Conn)
	case *net.TCPConn:
		_ = c.SetNoDelay(true) // the next write reports a broken connection
	}
}
