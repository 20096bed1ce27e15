package tcp

import (
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// A process that is stopped, or whose machine is being moved, keeps its connections open. So both sides of a raft
// connection limit the time without progress. A limit for the whole request would not work, since a large snapshot
// may take long.

// receivingConn closes itself if the other side stops in the middle of a request. Between an answer and the next
// request the other side may be silent for any time.
type receivingConn struct {
	net.Conn
	patience time.Duration
	begun    bool // part of a request was read, and no answer was written since
}

// Read and Write are never called at the same time: raft reads a request, then writes the answer.
func (c *receivingConn) Read(b []byte) (int, error) {
	var deadline time.Time
	if c.begun {
		deadline = time.Now().Add(c.patience)
	}
	if err := c.SetReadDeadline(deadline); err != nil {
		return 0, err
	}
	n, err := c.Conn.Read(b)
	c.begun = c.begun || n > 0
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.Close() // the rest of the request must not be read as a new one
	}
	return n, err
}

func (c *receivingConn) Write(b []byte) (int, error) {
	c.begun = false
	return c.Conn.Write(b)
}

// sendingConn closes itself if the other side stops reading a request. Raft's own deadline, which grows with the size
// of a snapshot, also holds. While a snapshot waits, the connection is given up as soon as no new one can be made:
// after a partition, TCP's backoff would keep it silent.
type sendingConn struct {
	net.Conn
	patience time.Duration
	deadline time.Time

	timeout   time.Duration // of a request that is no snapshot
	reachable func() bool   // whether a new connection can be made
	snapshot  atomic.Bool   // the request has more time than timeout
}

func (c *sendingConn) SetDeadline(t time.Time) error {
	c.deadline = t
	c.snapshot.Store(time.Until(t) > c.timeout)
	return c.Conn.SetDeadline(t)
}

// SetWriteDeadline is what a pipeline calls. Without it, the deadline of the last single request would still apply.
func (c *sendingConn) SetWriteDeadline(t time.Time) error {
	c.deadline = t
	return nil
}

func (c *sendingConn) Write(b []byte) (int, error) {
	deadline := time.Now().Add(c.patience)
	if !c.deadline.IsZero() && c.deadline.Before(deadline) {
		deadline = c.deadline
	}
	if err := c.Conn.SetWriteDeadline(deadline); err != nil {
		return 0, err
	}
	if c.snapshot.Load() {
		defer c.watch()()
	}
	return c.Conn.Write(b)
}

func (c *sendingConn) Read(b []byte) (int, error) {
	if c.snapshot.Load() {
		defer c.watch()()
	}
	return c.Conn.Read(b)
}

// watch closes the connection if the other side becomes unreachable before stop is called. stop does not wait for a
// dial in progress, which has its own timeout and ends with the network.
func (c *sendingConn) watch() (stop func()) {
	var mu sync.Mutex // guards stopped and timer
	var stopped bool
	var timer *time.Timer
	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(c.timeout, func() {
		reachable := c.reachable()
		mu.Lock()
		defer mu.Unlock()
		switch {
		case stopped:
		case reachable:
			timer.Reset(c.timeout)
		default:
			_ = c.Close()
		}
	})
	return func() {
		mu.Lock()
		defer mu.Unlock()
		stopped = true
		timer.Stop()
	}
}
