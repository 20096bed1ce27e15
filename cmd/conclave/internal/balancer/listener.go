// Package balancer reads the PROXY protocol (versions 1 and 2), with which a TCP load balancer names the client of each
// connection.
//
// It guarantees that only the configured networks can name a client, and that a connection which sends no header delays
// no other one. It must never believe an optional header: a client behind a balancer that sends none could forge it.
// Package node calls it. A listener owns one goroutine that accepts, and one for each header that it awaits.
package balancer

import (
	"bufio"
	"container/list"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/pires/go-proxyproto"
	"golang.org/x/time/rate"
)

const (
	// headerTimeout is long, because AWS's balancer sends the header only with the client's first bytes.
	headerTimeout = 10 * time.Second
	// maxAwaited bounds the connections that wait for their header or for Accept. When another one arrives, the
	// oldest is closed.
	maxAwaited = 1024
)

type listener struct {
	net.Listener
	balancers []netip.Prefix
	optional  bool // a header may be absent, and its addresses are ignored
	log       *slog.Logger
	warning   rate.Sometimes

	accepted chan accepted
	closed   <-chan struct{}
	cancel   context.CancelFunc
	running  sync.WaitGroup

	mu      sync.Mutex
	awaited list.List // for each connection, the context.CancelFunc that closes it; the oldest first
}

type accepted struct {
	conn net.Conn
	err  error
}

// Listen wraps a listener. Connections from the networks in balancers must begin with a PROXY header, and report the
// client that it names as their RemoteAddr. Connections from other addresses are passed on unchanged.
func Listen(inner net.Listener, balancers []netip.Prefix, log *slog.Logger) net.Listener {
	return start(inner, balancers, false, log)
}

// SkipHeaders is like Listen, but the header is optional, and both of its addresses are ignored.
func SkipHeaders(inner net.Listener, balancers []netip.Prefix, log *slog.Logger) net.Listener {
	return start(inner, balancers, true, log)
}

func start(inner net.Listener, balancers []netip.Prefix, optional bool, log *slog.Logger) net.Listener {
	ctx, cancel := context.WithCancel(context.Background())
	l := &listener{
		Listener: inner, balancers: balancers, log: log, warning: rate.Sometimes{Interval: time.Minute},
		accepted: make(chan accepted), closed: ctx.Done(), cancel: cancel, optional: optional,
	}
	l.running.Go(func() { l.run(ctx) })
	return l
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case a := <-l.accepted:
		return a.conn, a.err
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.cancel()
	defer l.running.Wait()
	return l.Listener.Close()
}

func (l *listener) run(ctx context.Context) {
	for ctx.Err() == nil {
		conn, err := l.Listener.Accept()
		if err != nil || !l.isBalancer(conn.RemoteAddr()) {
			l.deliver(ctx, accepted{conn, err})
			continue
		}
		waiting, evict := context.WithCancel(ctx)
		place := l.await(evict)
		l.running.Go(func() {
			defer evict()
			if client := l.readHeader(waiting, conn); client != nil {
				l.deliver(waiting, accepted{conn: client})
			} else {
				conn.Close()
			}
			l.mu.Lock()
			defer l.mu.Unlock()
			l.awaited.Remove(place) // does nothing if await has removed it
		})
	}
}

// await registers a connection that Accept has not returned yet; evict closes it. If the list is full, await evicts the
// oldest connection instead of blocking.
func (l *listener) await(evict context.CancelFunc) *list.Element {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.awaited.Len() >= maxAwaited {
		l.awaited.Remove(l.awaited.Front()).(context.CancelFunc)()
	}
	return l.awaited.PushBack(evict)
}

func (l *listener) isBalancer(addr net.Addr) bool {
	tcp, ok := addr.(*net.TCPAddr)
	return ok && slices.ContainsFunc(l.balancers, func(p netip.Prefix) bool {
		return p.Contains(tcp.AddrPort().Addr().Unmap().WithZone(""))
	})
}

func (l *listener) deliver(ctx context.Context, a accepted) {
	select {
	case l.accepted <- a:
	case <-ctx.Done():
		if a.conn != nil {
			a.conn.Close()
		}
	}
}

// readHeader returns the connection of the client that the header names, or nil if the connection is refused.
func (l *listener) readHeader(ctx context.Context, conn net.Conn) net.Conn {
	ctx, cancel := context.WithTimeout(ctx, headerTimeout)
	defer cancel()
	keep := context.AfterFunc(ctx, func() { conn.Close() })
	defer keep()
	reader := bufio.NewReader(conn)
	if _, err := reader.Peek(1); err != nil {
		return nil // a TCP health check connects and sends nothing
	}
	header, err := proxyproto.Read(reader)
	omitted := l.optional && errors.Is(err, proxyproto.ErrNoProxyProtocol)
	if err != nil && !omitted {
		l.warning.Do(func() {
			l.log.Warn("a connection from a network in --proxy-protocol has no valid PROXY header: enable the "+
				"protocol on the load balancer, or list only its addresses",
				"from", conn.RemoteAddr().String(), "error", err)
		})
		return nil
	}
	client := &clientConn{Conn: conn, remote: conn.RemoteAddr()}
	if !l.optional && header.Command.IsProxy() { // the balancer's own health checks name no client
		if source, _, ok := header.TCPAddrs(); ok {
			client.remote = source
		}
	}
	buffered, _ := reader.Peek(reader.Buffered())
	client.unread = slices.Clone(buffered)
	return client
}

// clientConn is a connection after its header.
type clientConn struct {
	net.Conn
	remote net.Addr
	unread []byte // arrived together with the header
}

func (c *clientConn) Read(b []byte) (int, error) {
	if len(c.unread) == 0 {
		c.unread = nil
		return c.Conn.Read(b)
	}
	n := copy(b, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

func (c *clientConn) RemoteAddr() net.Addr { return c.remote }

// NetConn returns the TCP connection, on which the server sets socket options.
func (c *clientConn) NetConn() net.Conn { return c.Conn }
