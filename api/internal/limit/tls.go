package limit

import (
	"crypto/tls"
	"net"
	"sync"
)

// overTLS returns the connection that http.Server gets for a client's: with TLS if Config.TLS is set. The limits of
// clientConn count below TLS, because a write that was cut off ends a TLS connection.
func (s *Limits) overTLS(c *clientConn) net.Conn {
	switch {
	case s.cfg.TLS == nil:
		return c
	case s.cfg.PlainToo:
		return &eitherConn{clientConn: c, config: s.cfg.TLS}
	}
	return tls.Server(c, s.cfg.TLS)
}

// clientConnOf returns the clientConn below TLS, nil if there is none.
func clientConnOf(conn net.Conn) *clientConn {
	for {
		if c, ok := conn.(*clientConn); ok {
			return c
		}
		wrapped, ok := conn.(interface{ NetConn() net.Conn })
		if !ok {
			return nil
		}
		conn = wrapped.NetConn()
	}
}

// tlsRecord is the first byte of a TLS connection. HTTP begins with a letter.
const tlsRecord = 22

// eitherConn is the connection of a client that may use TLS or not. The first byte decides. Nothing is written before
// the first Read has returned. Deadlines are those of the clientConn, also with TLS.
type eitherConn struct {
	*clientConn
	config *tls.Config

	mu     sync.Mutex
	secure *tls.Conn // nil without TLS, and before the first byte
	begun  bool      // the first byte was read
}

// Read is called by one goroutine at a time.
func (c *eitherConn) Read(b []byte) (int, error) {
	if !c.begun {
		if len(b) == 0 {
			return 0, nil
		}
		if n, err := c.clientConn.Read(b[:1]); n == 0 {
			return 0, err
		}
		c.begun = true
		if b[0] != tlsRecord {
			return 1, nil
		}
		c.mu.Lock()
		c.secure = tls.Server(&firstByteConn{Conn: c.clientConn, first: true}, c.config)
		c.mu.Unlock()
	}
	return c.inUse().Read(b)
}

func (c *eitherConn) Write(b []byte) (int, error) { return c.inUse().Write(b) }

func (c *eitherConn) Close() error { return c.inUse().Close() }

func (c *eitherConn) inUse() net.Conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.secure != nil {
		return c.secure
	}
	return c.clientConn
}

// NetConn returns the connection below.
func (c *eitherConn) NetConn() net.Conn { return c.clientConn }

// firstByteConn is a connection whose first byte, tlsRecord, was read already.
type firstByteConn struct {
	net.Conn
	first bool
}

func (c *firstByteConn) Read(b []byte) (int, error) {
	if c.first && len(b) > 0 {
		c.first = false
		b[0] = tlsRecord
		return 1, nil
	}
	return c.Conn.Read(b)
}

// NetConn returns the connection below.
func (c *firstByteConn) NetConn() net.Conn { return c.Conn }
