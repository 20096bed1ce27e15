package memnet

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// maxBacklog bounds the connections that wait for Accept. Further ones are refused.
const maxBacklog = 4096

// Listener is a net.Listener whose connections can be given faults together.
type Listener struct {
	network *Network
	addr    netip.AddrPort
	backlog chan *Conn
	closed  chan struct{}

	mu            sync.Mutex
	conns         map[*Conn]bool // the ends on this side that are not closed
	delay         time.Duration
	held, refuses bool
}

// Addr returns a *net.TCPAddr.
func (l *Listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.addr) }

// Accept waits for a connection, which is a *Conn.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.backlog:
		return c, nil
	case <-l.closed:
		return nil, addrError("accept", l.addr, net.ErrClosed)
	}
}

// Close frees the address, and resets the connections that were not accepted. The others stay open.
func (l *Listener) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isClosed() {
		return addrError("close", l.addr, net.ErrClosed)
	}
	close(l.closed)
	l.network.mu.Lock()
	delete(l.network.listeners, l.addr)
	l.network.mu.Unlock()
	for {
		select {
		case c := <-l.backlog:
			c.Reset()
		default:
			return nil
		}
	}
}

// Delay calls Conn.Delay for all connections, also future ones.
func (l *Listener) Delay(d time.Duration) {
	l.change(func() { l.delay = d }, func(c *Conn) { c.Delay(d) })
}

// Hold calls Conn.Hold for all connections, also future ones. Dialling still succeeds, as with a stopped process.
func (l *Listener) Hold(on bool) {
	l.change(func() { l.held = on }, func(c *Conn) { c.Hold(on) })
}

// Refuse resets all connections and refuses new ones, until it is called with false.
func (l *Listener) Refuse(on bool) {
	l.change(func() { l.refuses = on }, func(c *Conn) {
		if on {
			c.Reset()
		}
	})
}

// Reset resets all connections. Clients can connect again at once.
func (l *Listener) Reset() { l.change(func() {}, (*Conn).Reset) }

// Conns returns this side's ends of the connections that it has not closed.
func (l *Listener) Conns() []*Conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Collect(maps.Keys(l.conns))
}

func (l *Listener) change(listener func(), each func(*Conn)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	listener()
	for c := range l.conns {
		each(c)
	}
}

// offer queues a connection for Accept, and reports whether it could.
func (l *Listener) offer(c *Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isClosed() || l.refuses || len(l.backlog) == maxBacklog {
		return false
	}
	c.Delay(l.delay)
	c.Hold(l.held)
	c.onClose = func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.conns, c)
	}
	l.conns[c] = true
	l.backlog <- c
	return true
}

func (l *Listener) isClosed() bool {
	select {
	case <-l.closed:
		return true
	default:
		return false
	}
}
