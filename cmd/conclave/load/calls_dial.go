package load

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"
)

// handshakesAtOnce is how many new connections to one server may wait for its first bytes.
const handshakesAtOnce = 24

// longestTurnWait keeps the queue short. In a long one, each client would get its turn just before it gives up.
const longestTurnWait = 500 * time.Millisecond

var errNoTurn = errors.New("the benchmark is opening too many connections at once")

// handshakes bounds the connections that calls in use are opening. A short stall makes every client with a request dial
// another node. Real people do that on their own machines, but here the handshakes would starve all other clients.
type handshakes struct {
	byServer sync.Map // of chan struct{}, which holds one for each handshake
}

// dialWith returns a DialContext that waits for its turn.
func (h *handshakes) dialWith(d *net.Dialer) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		stored, _ := h.byServer.LoadOrStore(addr, make(chan struct{}, handshakesAtOnce))
		open, _ := stored.(chan struct{})
		select {
		case open <- struct{}{}:
		case <-time.After(longestTurnWait):
			return nil, errNoTurn
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		conn, err := d.DialContext(ctx, network, addr)
		if err != nil {
			<-open
			return nil, err
		}
		return &openingConn{conn, sync.OnceFunc(func() { <-open })}, nil
	}
}

// openingConn calls opened when its first read returns, or when it is closed.
type openingConn struct {
	net.Conn
	opened func()
}

func (c *openingConn) Read(b []byte) (int, error) {
	defer c.opened()
	return c.Conn.Read(b)
}

func (c *openingConn) Close() error {
	c.opened()
	return c.Conn.Close()
}
