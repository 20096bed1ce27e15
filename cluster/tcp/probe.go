package tcp

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"time"

	"conclave/cluster"
	"conclave/internal/dialer"
)

// probeLimit is longer than a proxy takes to give up on a server that is gone.
const probeLimit = 10 * time.Second

// MayBeNode reports whether a node may be running at a peer address. It needs no certificate. A node responds either to
// a hello or to the beginning of TLS, and one that is stalled keeps the connection open. A proxy whose server is gone
// accepts the connection, but closes it without a byte.
func MayBeNode(ctx context.Context, addr string) bool {
	return responds(ctx, addr, sendHello) || responds(ctx, addr, beginTLS)
}

// responds reports whether a connection yields a byte during an exchange, or stays open without one.
func responds(ctx context.Context, addr string, exchange func(net.Conn) error) bool {
	d := dialer.Dialer{Names: dialer.System, Connect: (&net.Dialer{Timeout: 2 * time.Second}).DialContext}
	raw, _, err := d.Dial(ctx, "tcp", addr)
	if err != nil {
		return false
	}
	defer raw.Close()
	conn := &heardConn{Conn: raw}
	if err = conn.SetDeadline(time.Now().Add(probeLimit)); err == nil {
		err = exchange(conn)
	}
	return conn.heard || errors.Is(err, os.ErrDeadlineExceeded)
}

// sendHello sends a hello of no kind, which every node refuses.
func sendHello(conn net.Conn) error {
	_, err := dialHandshake(conn, hello{from: cluster.Identity{Node: "recover", Dir: "probe"}}, "")
	return err
}

// beginTLS fails at the node's certificate, which it cannot verify.
func beginTLS(conn net.Conn) error {
	return tls.Client(conn, &tls.Config{ServerName: "conclave.invalid"}).HandshakeContext(context.Background())
}

// heardConn notes whether a byte has arrived.
type heardConn struct {
	net.Conn
	heard bool
}

func (c *heardConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.heard = c.heard || n > 0
	return n, err
}
