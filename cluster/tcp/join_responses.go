package tcp

import (
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// maxHeldBytes is about eight responses, a quarter of the commit notices that a pipeline may have in flight.
const maxHeldBytes = 1 << 10

// joiningConn holds back the responses that nobody waits for, and sends them with the next one. Under a light load,
// these are half of a follower's responses, and each packet wakes both nodes.
type joiningConn struct {
	net.Conn
	longest time.Duration // that a response is held
	mayWait atomic.Bool   // the response to the current request may be held

	mu    sync.Mutex // held during a write
	held  []byte
	timer *time.Timer // runs while held is not empty
}

// Write implements io.Writer.
func (c *joiningConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	first := len(c.held) == 0
	c.held = append(c.held, b...)
	switch {
	case !c.mayWait.Swap(false) || len(c.held) > maxHeldBytes:
		if err := c.flush(); err != nil {
			return 0, err
		}
	case c.timer == nil:
		c.timer = time.AfterFunc(c.longest, c.flushLate)
	case first:
		c.timer.Reset(c.longest)
	}
	return len(b), nil
}

// flushLate sends what no other response has followed.
func (c *joiningConn) flushLate() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.held) > 0 && c.flush() != nil {
		_ = c.Close() // later responses would be taken for the lost ones
	}
}

// flush sends what is held. The caller holds mu.
func (c *joiningConn) flush() error {
	if c.timer != nil {
		c.timer.Stop()
	}
	_, err := c.Conn.Write(c.held)
	c.held = c.held[:0]
	return err
}
