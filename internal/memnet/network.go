// Package memnet has listeners and connections in memory that behave like those of TCP. They block only on channels and
// timers, so net/http and WebSockets run on them in a testing/synctest bubble, in virtual time.
//
// It never opens a real socket, starts no goroutines, and imports only the standard library. It supports tests;
// production code must not import it.
package memnet

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"sync"
	"syscall"
)

// firstPort is the first port that a Network assigns.
const firstPort = 20000

var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// Network connects dialers with listeners. It belongs to one test, and to one bubble. The zero value is ready for use.
type Network struct {
	mu        sync.Mutex
	listeners map[netip.AddrPort]*Listener
	assigned  int // how many ports
}

// Listen listens on an IP address and a port, such as "127.0.0.1:7400". Port 0 means any free one.
func (n *Network) Listen(addr string) (*Listener, error) {
	at, err := parse(addr)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: err}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if at.Port() == 0 {
		at = n.assign(at.Addr())
	}
	if n.listeners[at] != nil {
		return nil, addrError("listen", at, os.NewSyscallError("bind", syscall.EADDRINUSE))
	}
	if n.listeners == nil {
		n.listeners = map[netip.AddrPort]*Listener{}
	}
	l := &Listener{
		network: n, addr: at, backlog: make(chan *Conn, maxBacklog), closed: make(chan struct{}), conns: map[*Conn]bool{},
	}
	n.listeners[at] = l
	return l, nil
}

// assign returns an address on which nobody listens. The caller holds mu.
func (n *Network) assign(ip netip.Addr) netip.AddrPort {
	for {
		n.assigned++
		if at := netip.AddrPortFrom(ip, uint16(firstPort+n.assigned%(1<<16-firstPort))); n.listeners[at] == nil {
			return at
		}
	}
}

// DialContext connects from 127.0.0.1. It has the signature of net.Dialer's method, and returns a *Conn.
func (n *Network) DialContext(ctx context.Context, _, addr string) (net.Conn, error) {
	conn, err := n.DialFrom(ctx, loopback, addr)
	if err != nil {
		return nil, err
	}
	return conn, nil
}

// DialFrom connects from any address.
func (n *Network) DialFrom(ctx context.Context, from netip.Addr, addr string) (*Conn, error) {
	to, err := parse(addr)
	if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	n.mu.Lock()
	l, local := n.listeners[to], n.assign(from)
	n.mu.Unlock()
	near, far := newConns(local, to)
	if l == nil || !l.offer(far) {
		return nil, addrError("dial", to, os.NewSyscallError("connect", syscall.ECONNREFUSED))
	}
	return near, nil
}

// Transport returns a new HTTP transport that dials on this network.
func (n *Network) Transport() *http.Transport { return &http.Transport{DialContext: n.DialContext} }

// parse reads an address. The only host name that it knows is localhost.
func parse(addr string) (netip.AddrPort, error) {
	if port, ok := strings.CutPrefix(addr, "localhost:"); ok {
		addr = net.JoinHostPort(loopback.String(), port)
	}
	return netip.ParseAddrPort(addr)
}

func addrError(op string, at netip.AddrPort, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Addr: net.TCPAddrFromAddrPort(at), Err: err}
}

// RefuseDefaultTransport makes http.DefaultTransport fail, so that a test which forgets its network reaches no real
// port. It returns the dial function that does so, for other default dialers. Call it in TestMain.
func RefuseDefaultTransport() func(ctx context.Context, network, addr string) (net.Conn, error) {
	refuse := func(_ context.Context, _, addr string) (net.Conn, error) {
		return nil, errors.New("a test has dialled " + addr + " with a default dialer: use that of its server")
	}
	http.DefaultTransport.(*http.Transport).DialContext = refuse
	return refuse
}
