package memnet

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"sync/atomic"
	"time"
)

// Conn is one end of a connection. Its addresses are *net.TCPAddr, and its errors are those of a *net.TCPConn. A fault
// affects both directions, whichever end it is given to.
type Conn struct {
	in, out       *pipe
	local, remote netip.AddrPort
	closed        atomic.Bool
	onClose       func() // may be nil
}

func newConns(a, b netip.AddrPort) (*Conn, *Conn) {
	there, back := new(pipe), new(pipe)
	return &Conn{in: back, out: there, local: a, remote: b}, &Conn{in: there, out: back, local: b, remote: a}
}

// Read implements net.Conn.
func (c *Conn) Read(b []byte) (int, error) {
	n, err := c.in.read(b)
	return n, c.wrap("read", err)
}

// Write implements net.Conn. It blocks while the other end has a whole Window to read.
func (c *Conn) Write(b []byte) (int, error) {
	n, err := c.out.write(b)
	return n, c.wrap("write", err)
}

// CloseWrite lets the other end read io.EOF after all that was written. This end can still read.
func (c *Conn) CloseWrite() error {
	c.out.change(func(p *pipe) { p.endWriting() })
	return nil
}

// Close implements net.Conn. The other end can still read what was written.
func (c *Conn) Close() error {
	if c.closed.Swap(true) {
		return c.wrap("close", net.ErrClosed)
	}
	c.in.change(func(p *pipe) { p.endReading() })
	c.out.change(func(p *pipe) { p.endWriting(); p.writerClosed = true })
	if c.onClose != nil {
		c.onClose()
	}
	return nil
}

// Delay makes the bytes that are written from now on take this long, in each direction. They stay in order.
func (c *Conn) Delay(d time.Duration) { c.both(func(p *pipe) { p.delay = d }) }

// Hold stops all traffic, including the news of a Close, until it is called with false.
func (c *Conn) Hold(on bool) { c.both(func(p *pipe) { p.held = on }) }

// Stall blocks the writes of the other end, as a full window does, until it is called with false.
func (c *Conn) Stall(on bool) { c.in.change(func(p *pipe) { p.stalled = on }) }

// Reset breaks the connection for both ends, and discards what they have not read.
func (c *Conn) Reset() { c.both(func(p *pipe) { p.reset, p.chunks = true, nil }) }

// Abandon closes only this end, as when a device changes its network. The other end reads what was written before, and
// then nothing. Its own writes fill the window, and then block.
func (c *Conn) Abandon() {
	c.both(func(p *pipe) { p.abandoned = true })
	c.Close()
}

// LocalAddr implements net.Conn.
func (c *Conn) LocalAddr() net.Addr { return net.TCPAddrFromAddrPort(c.local) }

// RemoteAddr implements net.Conn.
func (c *Conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(t time.Time) error {
	if err := c.SetReadDeadline(t); err != nil {
		return err
	}
	return c.SetWriteDeadline(t)
}

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(t time.Time) error { return c.set(c.in, func(p *pipe) { p.readBy = t }) }

// SetWriteDeadline implements net.Conn.
func (c *Conn) SetWriteDeadline(t time.Time) error {
	return c.set(c.out, func(p *pipe) { p.writeBy = t })
}

func (c *Conn) set(p *pipe, f func(*pipe)) error {
	if c.closed.Load() {
		return c.wrap("set", net.ErrClosed)
	}
	p.change(f)
	return nil
}

func (c *Conn) both(f func(*pipe)) {
	c.in.change(f)
	c.out.change(f)
}

func (c *Conn) wrap(op string, err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		return err
	}
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}
