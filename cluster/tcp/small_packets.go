package tcp

import (
	"net"
	"slices"
	"time"
)

// A link with a wrong MTU loses only large packets. The nodes find that out and move leadership with small messages,
// often on new connections, because a lost packet blocks the old one. So connecting must not need a large packet. A TLS
// handshake would, for its post-quantum key share or a long certificate chain.

const (
	// smallPacket leaves room for the headers within the minimum MTU of IPv6, 1,280 bytes.
	smallPacket = 1024
	// packetGap lets one packet leave before the next is written. Otherwise the kernel may join them.
	packetGap = 200 * time.Microsecond
)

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
		if written > 0 {
			time.Sleep(packetGap)
		}
		n, err := c.Conn.Write(packet)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
